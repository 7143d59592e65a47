#pragma once
// Takes single ready messages out of a queue for a delivery, or shows them. Pure.

#include <functional>

#include "node/queues/queue/queue_state.h"

namespace warren::broker {

class Dispatcher;
struct Consumer;

/// A single ready message that may be delivered now, if `run` is not null.
struct Choice {
  ReadyIndex::Head at{};
  const Run* run{nullptr};
  MessageView message{};
  bool waits{false};  ///< there may be one in a later turn

  Delivery delivery(HolderId holder, const BlockRef& block) const;
};

/// Requires: a message is ready.
Choice choose_head(QueueState& state);
/// Chooses the first message of `at`, which need not be the head of the queue.
Choice choose_at(QueueState& state, const ReadyIndex::Head& at);
/// The next message is in `run`, but may not leave yet. `run` is null while it is being read.
Choice wait_for_run(QueueState& state, const Run* run);
/// Takes the chosen message out of the ready ones.
Held check_out(QueueState& state, const Choice& choice);
/// Delivers the chosen message, unless the consumer lacks the memory or must not have it yet. Such
/// a consumer loses its turn.
void deliver_choice(Dispatcher& queue, Consumer& consumer, const Choice& choice);
/// Shows a message without moving it. Requires: the message is live.
Peeked show_message(QueueState& state, Position p, bool returned,
                    const std::function<void(const Delivery&)>& show);

}  // namespace warren::broker
