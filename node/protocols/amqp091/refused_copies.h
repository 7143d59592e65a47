#pragma once
// The messages of a shovel or a federation link that a queue has refused. A nack would make the
// link repeat such a message for all its queues, and would count against the delivery limit of its
// source. The channel therefore keeps it unconfirmed, and the node's TransferSender sends it again,
// as the same transfer, to the queues that lack it.

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "node/protocols/amqp091/channel_calls.h"
#include "node/protocols/amqp091/link_numbers.h"
#include "node/queues/queue/once/link_source.h"

namespace warren::broker {

/// Owner: the channel's confirms. A message is named by its publish sequence number.
class RefusedCopies final : private LinkSource {
 public:
  struct Answer {
    std::uint64_t sequence;
    bool is_taken;  ///< by at least one queue
  };

  explicit RefusedCopies(ChannelCalls& channel);
  ~RefusedCopies();
  RefusedCopies(const RefusedCopies&) = delete;
  RefusedCopies& operator=(const RefusedCopies&) = delete;

  /// Call before a batch goes to its queues.
  void number(PublishBatch& batch);
  /// Keeps the refused messages of a settled batch, and removes their refusals.
  void take(PublishBatch& batch);
  /// Makes the attempts that are due. Returns the messages that are not kept any more.
  std::vector<Answer> advance();

  bool empty() const { return kept_.empty(); }
  bool keeps(std::uint64_t sequence) const { return kept_.contains(sequence); }
  LinkPublishes& link() { return link_; }

 private:
  struct Kept {
    BlockRef block;  ///< one record
    PublisherTraits traits;
    std::optional<Transfer> transfer;
    bool is_taken;
    bool is_in_doubt;  ///< a queue may have stored it, and lost the answer
    bool is_under_way{false};

    bool may_return() const { return !is_taken && !is_in_doubt && !is_under_way; }
  };

  TargetLines& lines() override { return lines_; }
  void on_answer(Position sequence, const PublishBatch& batch) override;
  void end_attempt(Position sequence, bool has_arrived) override;

  /// The result is empty if the properties are malformed.
  std::optional<std::vector<metadata::QueueUid>> current_route(const MessageView& message) const;
  bool has_another_route(std::uint64_t sequence) const;
  void keep(const PublishBatch& batch, const MessageView& message,
            const std::vector<Refusal>& refusals);
  bool send(std::uint64_t sequence);
  void finish(std::uint64_t sequence);

  ChannelCalls& channel_;
  TransferSender& sender_;
  const LinkSeat seat_;
  LinkPublishes link_;
  LinkNumbers numbers_;
  std::map<std::uint64_t, Kept> kept_;
  TargetLines lines_;
  std::vector<std::uint64_t> arrived_;  ///< they stay kept until advance() answers them
  std::vector<Answer> answers_;
};

}  // namespace warren::broker
