#pragma once
// Makes transfers of the publishes of a shovel or a federation link, so that a queue leaves out a
// message that it has taken before. node/queues/queue/once/README.md describes transfers.

#include <cstdint>
#include <optional>
#include <set>

#include "node/broker/broker.h"
#include "node/clients/link_publishes.h"

namespace warren::broker {

/// A message's number is its offset in the source stream, or else its publish sequence number.
/// Owner: the channel's RefusedCopies.
class LinkNumbers {
 public:
  LinkNumbers(Broker& broker, LinkPublishes& link);

  /// Sets the terms of a batch that is about to go to its queues. `kept` spans the sequence numbers
  /// of the refused messages that will be sent again.
  void number(PublishBatch& batch, std::optional<NumberRange> kept);
  void on_settled(const PublishBatch& batch) { unsettled_.erase(batch.first_seq); }
  /// The transfer with which a record of the batch is sent again, if it had one.
  static std::optional<Transfer> repetition_of(const PublishBatch& batch, std::uint32_t record);

 private:
  std::optional<Transfer> by_offsets(std::uint32_t count);
  Transfer by_sequence(const PublishBatch& batch, std::optional<NumberRange> kept) const;

  Broker& broker_;
  LinkPublishes& link_;
  const metadata::QueueUid source_;
  std::set<std::uint64_t> unsettled_;  ///< the first sequence numbers of batches
};

}  // namespace warren::broker
