#include "node/queues/queue/accounting/queue_lifetime.h"

#include <algorithm>

#include "node/queues/queue/grace/awaited_nodes.h"

namespace warren::broker {

void QueueLifetime::note_use() { last_used_ = queue_.state().host.steady_ms(); }

void QueueLifetime::note_declaration() {
  QueueState& state = queue_.state();
  // A hold can keep the dead letters of an auto-delete queue for hours, and a declaration does not
  // wait for them, even while they leave after the hold. The declared queue must then last as a new
  // one would.
  if (state.auto_delete && state.unready.count<MessageState::dying>() != 0 && is_over() &&
      (state.host.holds_queues() || state.host.keeps_held_letters(state.queue.def().uid)))
    state.forget_consumer();
  if (!state.quorum) note_use();
}

std::uint64_t QueueLifetime::consumer_count() const {
  const AwaitedNodes* const awaited = queue_.awaited_if_any();
  return queue_.consumers().size() + (awaited != nullptr ? awaited->consumer_count() : 0);
}

bool QueueLifetime::expects_consumers() const {
  const AwaitedNodes* const awaited = queue_.awaited_if_any();
  return awaited != nullptr && awaited->expects_consumers();
}

std::uint64_t QueueLifetime::owed_count() const {
  UnreadyMessages& unready = queue_.state().unready;
  return unready.count<MessageState::dying>() + unready.commits().decided_count();
}

bool QueueLifetime::owes_messages() const {
  const QueueState& state = queue_.state();
  return owed_count() != 0 || (state.settings->dead_letter_exchange &&
                               (state.unready.is_settling() ||
                                (!state.ready.empty() && queue_.departures().is_behind())));
}

void QueueLifetime::wind_up() {
  QueueState& state = queue_.state();
  if (!state.settings->is_remainder) return state.host.want_delete(state.queue, "it is sealed");
  if (state.settings->inert || state.departures_behind || state.unready.is_settling()) return;
  if (!state.ready.empty()) purge_once(queue_, {});
  if (is_over()) state.host.want_delete(state.queue, "a remainder has sent all that it owed");
}

bool QueueLifetime::is_over() const {
  const QueueState& state = queue_.state();
  if (state.settings->is_remainder)
    return !state.settings->passive && state.ready.empty() && !owes_messages();
  if (state.is_sealed()) return !state.settings->passive;
  if (consumer_count() != 0 || expects_consumers() || state.settings->passive) return false;
  if (state.auto_delete && state.had_consumer) return !state.settings->inert;
  return state.settings->expires_ms && !state.unready.dead_letters().is_held_up() &&
         state.host.steady_ms() >= last_used_ + *state.settings->expires_ms;
}

void QueueLifetime::end_if_unused() {
  QueueState& state = queue_.state();
  if (state.auto_delete && state.had_consumer && consumer_count() == 0 &&
      !state.settings->passive && !state.settings->inert)
    state.host.want_delete(state.queue, "last consumer of an auto-delete queue gone");
}

Millis QueueLifetime::next_due() const {
  const auto& expires_ms = queue_.state().settings->expires_ms;
  return expires_ms && consumer_count() == 0 ? std::max(last_used_, expiry_told_) + *expires_ms
                                             : kNeverDue;
}

void QueueLifetime::on_timer() {
  QueueState& state = queue_.state();
  const Millis now = state.host.steady_ms();
  if (now < next_due()) return;
  expiry_told_ = now;  // once per period
  state.host.want_delete(state.queue, "unused for longer than x-expires");
}

}  // namespace warren::broker
