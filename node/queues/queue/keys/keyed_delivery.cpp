#include "node/queues/queue/keys/keyed_delivery.h"

namespace warren::broker {

bool KeyedDelivery::deliver() {
  Consumers& consumers = queue_.consumers();
  if (state_.ready.empty() || !has_admitted_consumer()) return false;
  if (!groups_.prepare()) return true;
  state_.ledger.pager().read_ahead();
  Reading reading = Reading::advanced;
  bool waits = false;
  while (reading == Reading::advanced && consumers.next() != nullptr) {
    // A long search for a free key must not use up the turns of the keys that have a holder.
    if (!groups_.schedule().has_free_offer()) waits = !serve_owners();
    if (!has_admitted_consumer()) break;
    Consumer* const consumer = consumers.next();
    reading = read_until_free_offer();
    if (reading == Reading::advanced && !serve(*consumer)) reading = Reading::waits;
  }
  if (serve_owners() && !waits && reading != Reading::waits) return false;
  return consumers.any_listed() ? has_admitted_consumer() : state_.gate.is_open();
}

/// Whether the gate lets a message out to the consumer whose turn it is.
bool KeyedDelivery::has_admitted_consumer() {
  const Consumer* const next = queue_.consumers().next();
  return next != nullptr && state_.gate.room_for(*next) != 0;
}

/// Whether an unread message has a higher priority than the best offer.
bool KeyedDelivery::has_unread_priority() const {
  const auto offer = groups_.schedule().next_for(KeySchedule::kAnybody);
  if (!offer) return false;
  for (unsigned level = state_.top_level; level > offer->level; --level)
    if (state_.ready.end_of(level) > groups_.first_unread()) return true;
  return false;
}

KeyedDelivery::Reading KeyedDelivery::read_until_free_offer() {
  while (!groups_.schedule().has_free_offer() || (state_.top_level != 0 && has_unread_priority())) {
    const Reading reading = groups_.read_more();
    if (reading == Reading::ended && groups_.schedule().has_free_offer()) break;
    if (reading != Reading::advanced) return reading;
  }
  return Reading::advanced;
}

/// A key changes its consumer only when its window is empty. An idle consumer gains nothing from a
/// key that is its owner's only work, unless the window would also use up the queue's pace.
/// Requires: the owner can take a message.
bool KeyedDelivery::should_drain(const Consumer& owner, const KeySchedule::Offer& offer) {
  const Consumer& next = *queue_.consumers().next();
  return next.spec.priority > owner.spec.priority ||
         (next.holder->held.empty() && owner.holder->held.size() > offer.held) ||
         (next.load < owner.load && state_.gate.is_scarce());
}

KeyedDelivery::Refill KeyedDelivery::refill_windows(HolderId owner) {
  if (!groups_.take_steps(1)) return Refill::waits;
  const Holder* const holder = state_.unready.holders().find(owner);
  Consumer* const consumer = holder == nullptr ? nullptr : holder->consumer;
  while (consumer != nullptr && consumer->listed && consumer->sink->can_take()) {
    const auto offer = groups_.schedule().next_for(owner);
    if (!offer) break;
    // An older free key is still being read, and may need this room.
    if (offer->is_free) return Refill::waits;
    if (should_drain(*consumer, *offer)) {
      groups_.owners().set_draining(owner);
      return Refill::drains;
    }
    if (!serve(*consumer)) return Refill::waits;
  }
  groups_.owners().remove(owner);
  return Refill::done;
}

/// Returns false if a delivery waits.
bool KeyedDelivery::serve_owners() {
  while (const auto owner = groups_.owners().first_due())
    if (refill_windows(*owner) == Refill::waits) return false;
  // Owners mostly drain for the same consumer, so one that must go on answers for the others.
  while (const auto owner = groups_.owners().next_draining())
    if (const Refill refill = refill_windows(*owner); refill != Refill::done)
      return refill == Refill::drains;
  return true;
}

/// Has no message if the offered one has expired. Requires: there is an offer for the holder.
Choice KeyedDelivery::open_offer(HolderId holder) {
  if (!groups_.take_steps(2)) return {.waits = true};
  const KeySchedule::Offer offer = *groups_.schedule().next_for(holder);
  const ReadyIndex::Head at = state_.ready.locate(offer.position, offer.level);
  Cursor& cursor = state_.cursors[0];
  const Run* const run = groups_.bodies().open(cursor, at.first, ScatteredReads::Neighbours::few);
  if (run == nullptr || state_.window.open_at(state_, *run, at) <= at.first)
    return wait_for_run(state_, run);
  const MessageView message(run->block->data() + run->base + cursor.offset);
  Departures& departures = queue_.departures();
  if (!departures.ttl_active() || !departures.expired(message, at.first)) return {at, run, message};
  if (!state_.unready.dead_letters().has_room()) return {.waits = true};
  departures.bury_ready(at, *run, cursor, DeathReason::expired);
  return {};
}

/// Returns false if the delivery waits.
bool KeyedDelivery::serve(Consumer& consumer) {
  if (state_.gate.room_for(consumer) == 0) return false;
  const Choice choice = open_offer(consumer.spec.holder);
  if (choice.run == nullptr) return !choice.waits;
  deliver_choice(queue_, consumer, choice);
  return true;
}

Choice KeyedDelivery::choose_for_get(HolderId holder) {
  if (!groups_.prepare()) return {.waits = true};
  for (;;) {
    const bool has_own = groups_.schedule().has_own_offer(holder);
    const Reading reading = has_own ? Reading::advanced : read_until_free_offer();
    if (reading == Reading::advanced || groups_.schedule().has_own_offer(holder)) {
      const Choice choice = open_offer(holder);
      if (choice.run != nullptr || choice.waits) return choice;
      continue;
    }
    // A client that has acknowledged a message expects the next one of that key.
    const bool awaits_commit = groups_.schedule().commit_frees_key();
    if (awaits_commit) groups_.hurry_commit();
    return {.waits = awaits_commit || reading == Reading::waits};
  }
}

bool KeyedDelivery::is_head_blocked() const {
  if (state_.ready.empty()) return false;
  const Position head = state_.ready.head().first;
  const auto offer = groups_.schedule().next_for(KeySchedule::kAnybody);
  return head < groups_.first_unread() && (!offer || offer->position != head);
}

}  // namespace warren::broker
