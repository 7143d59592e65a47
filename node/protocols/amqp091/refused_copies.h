#pragma once
// The messages of a shovel or a federation link that a queue has refused. A nack would make the
// link repeat such a message for all its queues, and would count against the delivery limit of its
// source. The channel therefore keeps it unconfirmed, and offers it again, as the same transfer, to
// the queues that lack it.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <vector>

#include "node/protocols/amqp091/channel_calls.h"
#include "node/protocols/amqp091/link_numbers.h"

namespace warren::broker {

/// Owner: the channel's confirms. A message is named by its publish sequence number.
class RefusedCopies final : private Publisher {
 public:
  struct Answer {
    std::uint64_t sequence;
    bool is_taken;  ///< by at least one queue
  };

  explicit RefusedCopies(ChannelCalls& channel)
      : channel_(channel), numbers_(channel.broker(), link_) {}
  ~RefusedCopies() override;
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
    std::size_t lacking;  ///< the number of lanes that have it
    bool is_taken;
    bool is_in_doubt;  ///< a queue may have stored it, and lost the answer
  };
  /// The messages that one queue lacks. Each accepted round of attempts doubles the next one, so a
  /// full queue gets one message a second, and a queue that has room again soon gets them all.
  struct Lane {
    std::deque<std::uint64_t> waiting;
    std::vector<PublishBatchRef> round;  ///< the attempts for the first waiting messages
    std::size_t round_size{1};
    Millis paused_until{0};
    bool was_full{false};
  };

  void on_settled(PublishBatch& /*batch*/) override { channel_.want_flush(); }
  /// The result is empty if the properties are malformed.
  std::optional<std::vector<metadata::QueueUid>> current_route(const MessageView& message) const;
  bool has_another_route(const Kept& kept, metadata::QueueUid queue) const;
  void keep(const PublishBatch& batch, const MessageView& message,
            const std::vector<Refusal>& refusals);
  void end_round(Lane& lane);
  void begin_round(Lane& lane, QueueEndpoint& queue);
  void give_up_untaken();
  void leave_lane(std::uint64_t sequence, bool has_arrived);

  ChannelCalls& channel_;
  LinkPublishes link_;
  LinkNumbers numbers_;
  std::map<std::uint64_t, Kept> kept_;
  std::map<metadata::QueueUid, Lane> lanes_;
  std::vector<Answer> answers_;
};

}  // namespace warren::broker
