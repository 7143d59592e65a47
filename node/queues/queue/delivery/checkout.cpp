#include "node/queues/queue/delivery/checkout.h"

#include "node/queues/queue/dispatcher.h"
#include "node/queues/queue/returns/suspect_trials.h"

namespace warren::broker {

Delivery Choice::delivery(HolderId holder, const BlockRef& block) const {
  Delivery d{holder, at.first, message, &block, at.returned};
  d.log_entry = run->entry_of_offsets();
  d.log_offset = static_cast<std::uint32_t>(message.body().data() - block->data()) - run->base;
  return d;
}

/// Keeps a large body while the leader has no lease. Reading it again can outlast the next lease,
/// so it would never be in memory when it may be delivered.
Choice wait_for_run(QueueState& state, const Run* run) {
  constexpr std::size_t kLargeBytes = 4 << 20;
  if (run != nullptr && run->bytes >= kLargeBytes && !state.ledger.may_leave())
    state.ledger.pager().set_spared(true);
  state.waits = true;
  return {.waits = true};
}

Choice choose_head(QueueState& state) {
  const ReadyIndex::Head head = state.ready.head();
  Cursor& cursor = state.cursor_of(head.level);
  const Run* run = state.ledger.open(cursor, head.first);
  if (run == nullptr || state.window.open(state, nullptr, *run, head) <= head.first)
    return wait_for_run(state, run);
  return {head, run, MessageView(run->block->data() + run->base + cursor.offset)};
}

Choice choose_at(QueueState& state, const ReadyIndex::Head& at) {
  const Run* run = state.ledger.open(state.side, at.first);
  const bool waits = run == nullptr || state.window.open_at(state, *run, at) <= at.first;
  state.ledger.pager().set_spared(waits);
  if (waits) return wait_for_run(state, run);
  return {at, run, MessageView(run->block->data() + run->base + state.side.offset)};
}

Held check_out(QueueState& state, const Choice& choice) {
  const Held held =
      state.held_of(choice.message, choice.at.first, choice.at.level, choice.run->logged());
  state.ready.take(choice.at);
  state.ready_bytes -= held.body_bytes;
  state.window.note_delivered(1);
  state.gate.note_delivered(1);
  if (choice.at.returned) ++state.counters().redeliver;
  return held;
}

void deliver_choice(Dispatcher& queue, Consumer& consumer, const Choice& choice) {
  QueueState& state = queue.state();
  const ConsumerSpec& spec = consumer.spec;
  const std::size_t bytes = choice.message.record_size();
  const bool marks = state.marks_deliveries();
  if (bytes >= ConsumerSink::kSmallBytes &&
      !consumer.sink->has_memory_for(bytes, marks ? nullptr : choice.run->block.get()))
    return;
  if (state.may_have_suspects(choice.at.returned) &&
      !SuspectTrials::admits(queue, consumer, choice.at.first))
    return;
  const Delivery delivery = choice.delivery(spec.holder, choice.run->block);
  if (marks || (choice.at.returned && state.counts_returns()))
    consumer.sink->deliver(CountedDelivery(delivery, state));
  else
    consumer.sink->deliver(delivery);
  Held held = check_out(state, choice);
  held.auto_ack = spec.no_ack;
  if (spec.removes_on_delivery()) {
    ++state.counters().deliver_no_ack;
    // Its key waits for the commit of the removal, as after an acknowledgement.
    state.unready.note_move(held, MessageState::ready, MessageState::held, spec.holder);
    state.unready.note_move(held, MessageState::held, MessageState::gone);
    state.take_out(held);
  } else {
    if (!spec.no_ack) ++state.counters().deliver;
    state.unready.deliver(*consumer.holder, held);
  }
  queue.consumers().served(consumer);
}

Peeked show_message(QueueState& state, Position p, bool returned,
                    const std::function<void(const Delivery&)>& show) {
  if (state.ledger.failed()) return Peeked::none;
  const Run* run = state.ledger.open(state.side, p);
  state.ledger.pager().set_spared(run == nullptr);
  if (run == nullptr) return Peeked::reading;
  const BlockRef block = run->block;
  const MessageView message(block->data() + run->base + state.side.offset);
  show(CountedDelivery({0, p, message, &block, returned}, state, CountedDelivery::Use::listing));
  state.ledger.pager().looked_at(state.side.run_id);
  return Peeked::shown;
}

}  // namespace warren::broker
