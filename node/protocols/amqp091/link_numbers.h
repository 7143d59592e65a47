#pragma once
// Makes transfers of the publishes of a shovel or a federation link, so that a queue leaves out a
// message that it has taken before. node/queues/queue/once/README.md describes transfers.

#include <cstdint>
#include <optional>
#include <set>

#include "node/broker/broker.h"
#include "node/clients/link_publishes.h"

namespace warren::broker {

/// A message's number is its offset in the source stream. Otherwise its source is this node, its
/// tenure is this process, and its number follows from its publish sequence number.
/// Owner: the channel's RefusedCopies.
class LinkNumbers {
 public:
  /// `first` is the next number of the channel's seat.
  LinkNumbers(Broker& broker, LinkPublishes& link, std::uint64_t first)
      : broker_(broker), link_(link), first_(first), end_(first) {}

  /// Sets the terms of a batch that is about to go to its queues. `kept` spans the sequence numbers
  /// of the refused messages that will be sent again.
  void number(PublishBatch& batch, std::optional<NumberRange> kept);
  void on_settled(const PublishBatch& batch) { unsettled_.erase(batch.first_seq); }
  /// The transfer with which a record of the batch is sent again, if it had one.
  static std::optional<Transfer> repetition_of(const PublishBatch& batch, std::uint32_t record);
  /// No message has a number of the seat from here on.
  std::uint64_t end() const { return end_; }

 private:
  std::optional<Transfer> by_offsets(std::uint32_t count);
  std::optional<Transfer> by_sequence(const PublishBatch& batch, std::optional<NumberRange> kept);

  Broker& broker_;
  LinkPublishes& link_;
  const std::uint64_t first_;
  std::uint64_t end_;
  std::set<std::uint64_t> unsettled_;  ///< the first sequence numbers of batches
};

}  // namespace warren::broker
