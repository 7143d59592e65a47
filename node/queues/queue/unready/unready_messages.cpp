#include "node/queues/queue/unready/unready_messages.h"

#include "node/queues/queue/keys/message_groups.h"

namespace warren::broker {

// ---- moves --------------------------------------------------------------------------------------

/// A returning message keeps its key as if it were still held.
void UnreadyMessages::tell_groups(const Held& message, MessageState to, HolderId owner) {
  using Kind = MessageGroups::Place::Kind;
  MessageGroups& groups = *state_.groups;
  switch (to) {
    case MessageState::ready: return groups.note_moved(message.position, {Kind::ready});
    case MessageState::held: return groups.note_moved(message.position, {Kind::held, owner});
    case MessageState::retrying: return groups.note_moved(message.position, {Kind::retrying});
    case MessageState::withheld: return groups.note_claimed(message.position, {Kind::withheld});
    case MessageState::dying:
    case MessageState::gone: return groups.note_gone(message);
    default: return;
  }
}

void UnreadyMessages::hold(HolderId id, const Held& message, MessageState from) {
  Holder& holder = holders_.find_or_add(id);
  holder.hold(message, state_.host.steady_ms());
  if (consumers_.is_balanced() && holder.consumer != nullptr && holder.consumer->listed)
    consumers_.served(*holder.consumer);
  note_move(message, from, MessageState::held, id);
}

void UnreadyMessages::take(const Whereabouts& found) {
  each_place<MessageState::retrying, MessageState::withheld>(*this, [&found](auto& place) {
    if (place.kState == found.state) place.take(found.range);
  });
}

void UnreadyMessages::acknowledge(Holder& holder, std::span<const Position> positions) {
  Range acked;  // consecutive messages are removed together
  std::uint64_t acked_bytes = 0;
  bool acked_logged = false;
  for (const Position p : positions) {
    const std::optional<Held> held = holder.held.take(p);
    if (!held) continue;
    note_move(*held, MessageState::held, MessageState::gone);
    QueueCounters& counters = state_.counters();
    ++(!held->auto_ack ? counters.ack
       : held->by_get  ? counters.get_no_ack
                       : counters.deliver_no_ack);
    if (held->persistent) state_.persistent.sub(1, held->body_bytes);
    if (acked.end != p || acked_logged != held->logged) {
      state_.ledger.remove_range(acked.first, acked.end, acked_bytes);
      acked.first = p;
      acked_bytes = 0;
      acked_logged = held->logged;
    }
    acked.end = p + 1;
    acked_bytes += held->body_bytes;
  }
  state_.ledger.remove_range(acked.first, acked.end, acked_bytes);
}

/// A commit requeues only the deliveries that it has failed to settle.
void UnreadyMessages::give_back(Holder& holder, std::span<const Position> positions, Settle how,
                                std::string_view headers) {
  const bool is_recalled = holder.id == kCommitHolder && how == Settle::requeue;
  returns_.settle(holder.held, positions, is_recalled ? Settle::recalled : how, headers);
}

void UnreadyMessages::release(HolderId id, Settle how) {
  returns_.release(holders().remove(id), how);
}

void UnreadyMessages::retry(const Held& message, Millis until, MessageState from) {
  retries_.add(message.position, until, message.level);
  note_move(message, from, MessageState::retrying);
}

IntervalSet UnreadyMessages::take_withheld() {
  if (state_.groups) withheld().each([&](const Range& range) { state_.groups->note_ready(range); });
  return std::exchange(withheld_.positions, {});
}

std::vector<Range> UnreadyMessages::staying_ranges() const {
  StayingPositions positions;
  std::vector<Range> ranges;
  each_in(kAllPositions, [&](const Whereabouts& found) {
    found.state == MessageState::held ? positions.add(found.range.first)
                                      : ranges.push_back(found.range);
  });
  return positions.joined_with(std::move(ranges));
}

std::uint64_t UnreadyMessages::purge(const Origin& id, const Tally& withheld) {
  const std::uint64_t removed = state_.ready.count() + count<MessageState::retrying>();
  Ledger& ledger = state_.ledger;
  if (removed == 0) {
    ledger.purge({}, ledger.logged_tally(), {id, 0});
    return 0;
  }
  purged_.add(std::exchange(state_.ready, state_.empty_index()), std::exchange(retries_, {}));
  Tally logged = unacked_.logged;
  state_.persistent = unacked_.persistent;
  for (Tally* sum : {&logged, &state_.persistent}) sum->add(withheld.count, withheld.bytes);
  each_place(*this, [&](const auto& place) {
    if constexpr (requires { place.add_to(logged, logged); })
      place.add_to(logged, state_.persistent);
  });
  const std::vector<Range> stay = staying_ranges();
  if (removed > unacked_.count) ledger.repeats().keep_only(stay, state_.host);
  ledger.purge(stay, logged, {id, removed});
  state_.ready_bytes = withheld.bytes;
  if (state_.groups) state_.groups->restart();
  if (ledger.log() != nullptr && !ledger.is_copy())
    for (TurnBudget unlimited; purged_.release_some(ledger, unlimited);) continue;
  return removed;
}

/// A message that is held or dying remembers whether it is logged.
void UnreadyMessages::set_logged(Position first, std::span<const std::uint32_t> body_sizes) {
  each_place<MessageState::held, MessageState::returning>(*this, [&](auto& place) {
    place.set_logged({first, first + body_sizes.size()}, [this](const Held& held) {
      unacked_.logged.add(1, held.body_bytes);
      unacked_.persistent.add(1, held.body_bytes);
    });
  });
  dead_letters_.set_logged(first, body_sizes);
}

// ---- turns --------------------------------------------------------------------------------------

bool UnreadyMessages::carry_on() {
  const bool is_purging =
      !purged_.empty() && purged_.release_some(state_.ledger, state_.host.turn_budget());
  returns_.pump();
  return is_purging;
}

void UnreadyMessages::wake_due() {
  if (!retries_.empty() &&
      !retries_.wake(state_.now_wall, state_.ready, state_.host.turn_budget(), state_.groups.get()))
    state_.had_its_turn = true;
  if (dead_letters_.count() != 0) dead_letters_.pump();
}

Millis UnreadyMessages::next_due() const {
  const Millis others = std::min(dead_letters_.next_retry(), commits_.next_due());
  if (retries_.empty() || state_.had_its_turn) return others;
  const Millis wait = std::max<Millis>(0, retries_.next_due() - state_.host.wall_ms());
  return std::min(others, state_.host.steady_ms() + wait);
}

}  // namespace warren::broker
