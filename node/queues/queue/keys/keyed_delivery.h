#pragma once
// Delivers the messages that a queue's KeySchedule offers. It has no state, and is made for one
// call. Pure. Owner: the queue's Dispatcher.

#include <cstdint>

#include "node/queues/queue/delivery/checkout.h"
#include "node/queues/queue/keys/message_groups.h"

namespace warren::broker {

/// Requires: the queue groups its messages, and its ReturnBacklog is empty.
class KeyedDelivery {
 public:
  explicit KeyedDelivery(Dispatcher& queue)
      : queue_(queue), state_(queue.state()), groups_(*state_.groups) {}

  /// Returns true if a consumer waits for a message to be read or committed.
  bool deliver();
  /// The message for a basic.get.
  Choice choose_for_get(HolderId holder);
  /// Whether the first ready message waits for its key, so that no consumer is about to get it.
  bool is_head_blocked() const;

 private:
  using Reading = MessageGroups::Reading;
  enum class Refill : std::uint8_t { done, drains, waits };

  bool has_admitted_consumer();
  bool has_unread_priority() const;
  Reading read_until_free_offer();
  Choice open_offer(HolderId holder);
  bool should_drain(const Consumer& owner, const KeySchedule::Offer& offer);
  Refill refill_windows(HolderId owner);
  bool serve_owners();
  bool serve(Consumer& consumer);

  Dispatcher& queue_;
  QueueState& state_;
  MessageGroups& groups_;
};

}  // namespace warren::broker
