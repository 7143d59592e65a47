#pragma once
// The messages of a shovel or a federation link that some of their queues have taken and others
// have refused. A nack would make the publisher repeat such a message for all its queues. The
// channel therefore keeps it unconfirmed, and offers it again only to the queues that lack it.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <utility>
#include <vector>

#include "node/protocols/amqp091/channel_calls.h"

namespace warren::broker {

/// Owner: the channel's confirms. A message is named by its publish sequence number.
class RefusedCopies final : private Publisher {
 public:
  explicit RefusedCopies(ChannelCalls& channel) : channel_(channel) {}
  ~RefusedCopies() override;
  RefusedCopies(const RefusedCopies&) = delete;
  RefusedCopies& operator=(const RefusedCopies&) = delete;

  /// Keeps the messages of a settled batch that were refused in part, and removes their refusals.
  void take(PublishBatch& batch);
  /// Makes the attempts that are due. Returns the messages that no queue lacks any more.
  std::vector<std::uint64_t> advance();

  bool empty() const { return kept_.empty(); }
  bool keeps(std::uint64_t sequence) const { return kept_.contains(sequence); }
  std::size_t bytes() const { return bytes_; }
  /// The number of refusals since the last call.
  std::uint64_t take_refusals() { return std::exchange(refusals_, 0); }

 private:
  struct Kept {
    BlockRef block;  ///< one record
    PublisherTraits traits;
    std::size_t lacking;  ///< the number of lanes that have it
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
  using Lacking = std::map<metadata::QueueUid, RefusalReason>;

  void on_settled(PublishBatch& /*batch*/) override { channel_.want_flush(); }
  /// Empty unless another queue has taken the message.
  Lacking lacking_queues(const MessageView& message, const std::vector<Refusal>& refusals) const;
  void end_round(Lane& lane, std::vector<std::uint64_t>& finished);
  void begin_round(Lane& lane, QueueEndpoint& queue);
  void leave_lane(std::uint64_t sequence, std::vector<std::uint64_t>& finished);

  ChannelCalls& channel_;
  std::map<std::uint64_t, Kept> kept_;
  std::map<metadata::QueueUid, Lane> lanes_;
  std::size_t bytes_{0};
  std::uint64_t refusals_{0};
};

}  // namespace warren::broker
