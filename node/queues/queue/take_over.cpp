#include "node/queues/queue/take_over.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/bound.h"
#include "node/queues/queue/keys/message_groups.h"

namespace warren::broker {

namespace {

unsigned logged_level_of(const QueueState& state, Position p) {
  const RunTable& runs = state.ledger.runs();
  return state.level_at(runs.at(runs.find(p, runs.end_id())), p);
}

void restore_sums(QueueState& state) {
  state.ready_bytes = state.ledger.logged_tally().bytes;
  state.persistent = state.ledger.logged_tally();
  if (state.persistent.count != 0) state.history().account.initial = state.persistent.count;
}

/// Says what becomes of the messages below the watermark.
enum class Delivered : std::uint8_t {
  recover,
  withhold,
  release,  ///< they were withheld, so all of them count as delivered
};

void make_ready(QueueState& state, Range range, Delivered delivered = Delivered::recover) {
  const DeliveryMarks& marks = state.ledger.marks().latest();
  // Before an alteration, these messages may have been delivered from another level.
  const bool has_one_level = state.top_level == 0 || !state.ledger.runs().may_have_priorities();
  const Position of_any_level =
      has_one_level && state.queue.def().revision != 0 ? marks.delivered_below() : 0;
  const auto add = [&](unsigned level, Position first, Position end) {
    const Position mark = std::max(marks.of(level), of_any_level);
    const Position split = delivered == Delivered::release ? end : std::clamp(mark, first, end);
    if (delivered == Delivered::withhold)
      state.withheld.insert(first, split);
    else if (first < split)
      state.ready.recover(level, Range{first, split});
    if (split < end) state.ready.push(level, split, end);
  };
  if (state.top_level == 0) return add(0, range.first, range.end);
  const RunTable& runs = state.ledger.runs();
  for (Position p = range.first; p < range.end;) {
    const Run& run = runs.at(runs.find(p, runs.end_id()));
    const Position end = std::min(range.end, run.end());
    if (!run.extra || run.extra->levels.empty()) add(state.level_of(0), std::exchange(p, end), end);
    for (; p < end; ++p) add(state.level_at(run, p), p, p + 1);
  }
}

void note_at_back(RequeuedStretches& stretches, Position before, Position p) {
  const auto next = stretches.lower_bound({before, p});
  if (next != stretches.begin() && std::prev(next)->first.first == before &&
      std::prev(next)->second == p)
    ++std::prev(next)->second;
  else
    stretches.emplace_hint(next, std::pair(before, p), p + 1);
}

/// Restores the first of the messages. Messages that were not logged may have been lost.
void restore_at_back(QueueState& state, RequeuedStretches& stretches) {
  auto stretch = stretches.extract(stretches.begin());
  const auto [before, p] = stretch.key();
  state.ready.put_behind(logged_level_of(state, p), p, std::min(before, state.ledger.next()));
  if (++stretch.key().second < stretch.mapped()) stretches.insert(std::move(stretch));
}

/// Whether the messages are ready in the place that their positions give them. With strict
/// priorities, a returned message stays ahead of those with a higher one.
bool keep_their_places(const QueueState& state, const codec::Returns& returns) {
  if (state.settings->delays) return true;  // the count marks a release
  return returns.until <= state.host.wall_ms() && !state.ranked && returns.before == 0;
}

/// Resumes a dead letter that the former leader was keeping for its targets.
void die_again(QueueState& state, DeadLetterSender& dead_letters, Position p,
               const codec::Returns& mark) {
  Held held{};
  held.position = p;
  held.body_bytes =
      static_cast<std::uint32_t>(std::min<std::uint64_t>(mark.dead_bytes(), state.ready_bytes));
  held.persistent = held.logged = true;
  state.ready_bytes -= held.body_bytes;
  dead_letters.keep(held,
                    mark.beyond_limit() ? DeathReason::delivery_limit : DeathReason::rejected);
}

/// Takes a claimed message out of the sum of ready bytes. The last message takes all remaining
/// bytes, so that a wrong size from another node does not stay in the sums.
Held check_out(QueueState& state, const Holding& holding, bool is_last) {
  Held held{};
  held.position = holding.position;
  held.level = logged_level_of(state, holding.position);
  held.body_bytes = static_cast<std::uint32_t>(
      is_last ? state.ready_bytes : std::min<std::uint64_t>(holding.body_bytes, state.ready_bytes));
  held.persistent = held.logged = true;
  held.is_claimed_return = holding.claim == Claim::returned;
  state.ready_bytes -= held.body_bytes;
  return held;
}

/// The former leader may have delivered the message after a return that it did not commit. It may
/// also have committed the failure of a rejection, which the client's node is going to repeat.
void restore_counts(QueueState& state, const Holding& holding) {
  if (holding.is_acknowledged() || holding.counts == Holding::kUnknownCounts) return;
  const std::uint32_t logged = state.ledger.failures(holding.position).count;
  const bool is_repeated =
      holding.claim == Claim::rejected &&
      ReturnCounts::decode(logged).returns == ReturnCounts::decode(holding.counts).returns;
  if (logged < holding.counts || (logged > holding.counts && is_repeated))
    state.ledger.set_failures(holding.position, {holding.counts, 0});
}

void place_messages(QueueState& state, const IntervalSet& live, Delivered delivered) {
  IntervalSet ready = live;
  RequeuedStretches at_back;
  const ReturnTable& returned = state.ledger.returned();
  const auto next_run = [&](Position from) {
    const Range rest = live.next_from(from);
    return rest.end == 0 ? std::nullopt : returned.next_from(rest.first);
  };
  for (auto run = next_run(0); run; run = next_run(run->end())) {
    const codec::Returns& returns = run->returns;
    if (keep_their_places(state, returns)) continue;
    ready.erase(run->first, run->end());
    const bool waits = delivered == Delivered::recover && returns.until > state.host.wall_ms();
    for (Position p = run->first; p < run->end(); ++p)
      if (waits)
        state.retries.add(p, returns.until, logged_level_of(state, p));
      else if (returns.before != 0 && live.contains(p))
        note_at_back(at_back, returns.before, p);
      else if (live.contains(p))
        state.ready.put_back(logged_level_of(state, p), p);
  }
  while (!at_back.empty()) restore_at_back(state, at_back);
  ready.each([&](const Range& range) { make_ready(state, range, delivered); });
}

bool waits_for_redelivery(const QueueState& state, Position p) {
  const auto at = state.ready.next_from(p);
  return at && at->first == p && at->returned && !at->behind;
}

}  // namespace

void restore_messages(QueueState& state, const IntervalSet& live) {
  restore_sums(state);
  place_messages(state, live, Delivered::recover);
}

void release_withheld(QueueState& state) {
  if (state.withheld.empty()) return;
  if (state.groups)
    state.withheld.each([&](const Range& range) { state.groups->note_ready(range); });
  place_messages(state, std::exchange(state.withheld, {}), Delivered::release);
  state.wants_pump = true;
}

void withhold_returned(QueueState& state, std::span<const Position> positions) {
  IntervalSet taken;
  for (const Position p : positions)
    if (state.ledger.recorded().live.contains(p) && waits_for_redelivery(state, p)) {
      taken.insert(p, p + 1);
      if (state.groups) state.groups->note_claimed(p, {MessageGroups::Place::Kind::withheld});
    }
  taken.each([&](const Range& range) { state.withheld.insert(range.first, range.end); });
  state.ready.take_returned(taken);
}

bool is_known_return(const QueueState& state, const Holding& holding) {
  if (holding.claim != Claim::returned) return false;
  const codec::Returns logged = state.ledger.failures(holding.position);
  return logged.count > holding.counts || logged.dead();
}

void reclaim_deliveries(QueueState& state, std::span<const Holding> holdings,
                        const TakeOver::Holders& holders, const TakeClaimedReturn& take_return) {
  const bool is_transient = state.ledger.log() == nullptr;
  if (!is_transient && !state.ledger.is_copy()) return;
  IntervalSet taken;
  std::vector<Position> settled;
  for (const Holding& holding : holdings) {
    const Position p = holding.position;
    if (taken.contains(p) || (!is_transient && !state.ledger.recorded().live.contains(p))) continue;
    // Before such a gap, a lost copy may have had another message at this position.
    if (state.ledger.next() - p >= kLostLead) continue;
    std::optional<Held> held;
    if (state.withheld.contains(p)) {
      restore_counts(state, holding);
      if (is_known_return(state, holding)) continue;
      state.withheld.erase(p, p + 1);
    } else if (holding.claim == Claim::returned) {
      continue;
    } else if (waits_for_redelivery(state, p)) {
      taken.insert(p, p + 1);
    } else {
      held = take_return(p);
      if (!held) continue;
      restore_counts(state, holding);
    }
    if (!held) held = check_out(state, holding, taken.count() == state.waiting_count());
    held->persistent = held->logged = !is_transient;
    holders.hold(holding.holder, *held);
    if (holding.is_acknowledged()) settled.push_back(p);
  }
  state.ready.take_returned(taken);
  if (!settled.empty()) holders.acknowledge(kNodeHolder, settled);
}

void TakeOver::forget(HolderId first, HolderId end) {
  for (std::size_t i = looked_at_; i < holdings_.size(); ++i)
    if (holdings_[i].holder >= first && holdings_[i].holder < end) holdings_[i].position = 0;
  std::erase_if(returns_,
                [&](const Holding& one) { return one.holder >= first && one.holder < end; });
}

bool TakeOver::step(QueueState& state, DeadLetterSender& dead_letters, const Holders& holders) {
  if (!std::exchange(begun_, true)) restore_sums(state);
  const IntervalSet& live = state.ledger.recorded().live;
  constexpr WorkUnits kStepCost = 250;  // of a holding or a range
  /// These steps let a usual queue be served at once.
  static constexpr Bound<std::uint64_t> kAssuredSteps{"assured take-over", 256, 1};
  const std::size_t most =
      std::max<std::uint64_t>(kAssuredSteps, state.host.turn_budget().room_for(kStepCost));
  std::size_t steps = 0;
  std::vector<Position> settled;
  for (; looked_at_ < holdings_.size() && steps < most; ++looked_at_, ++steps) {
    const Holding& holding = holdings_[looked_at_];
    state.ledger.skip(holding.position);
    if (live.contains(holding.position) && !not_ready_.contains(holding.position))
      restore_counts(state, holding);
    if (holding.claim == Claim::returned)
      returns_.push_back(holding);
    else
      hold_again(state, holding, holders);
    if (holding.is_acknowledged()) settled.push_back(holding.position);
  }
  if (!settled.empty()) holders.acknowledge(kNodeHolder, settled);
  for (; !returns_.empty() && steps < most; returns_.pop_back(), ++steps) {
    if (!is_known_return(state, returns_.back())) hold_again(state, returns_.back(), holders);
  }
  for (; steps < most; ++steps) {
    const auto run = state.ledger.returned().next_from(returned_ + 1);
    if (!run) break;
    const Position p = run->first;
    const codec::Returns& returns = run->returns;
    const bool in_place = keep_their_places(state, returns);
    returned_ = in_place ? run->end() - 1 : p;
    if (in_place || not_ready_.contains(p)) continue;
    const bool due = returns.until <= state.host.wall_ms();
    not_ready_.insert(p, p + 1);
    if (returns.dead())
      die_again(state, dead_letters, p, returns);
    else if (due && withholds_)
      state.withheld.insert(p, p + 1);
    else if (returns.before != 0)
      note_at_back(at_back_, returns.before, p);
    else if (due)
      state.ready.put_back(logged_level_of(state, p), p);
    else
      state.retries.add(p, returns.until, logged_level_of(state, p));
  }
  for (; !at_back_.empty() && steps < most; ++steps) restore_at_back(state, at_back_);
  for (; steps < most; ++steps) {
    Range piece = live.next_from(next_);
    if (state.top_level != 0 && piece.end - piece.first > most - steps)
      piece.end = piece.first + most - steps;
    if (piece.end == 0) break;
    const Range held = not_ready_.next_from(piece.first);
    next_ = piece.end;
    if (held.end != 0 && held.first < piece.end) {
      next_ = held.end;
      piece.end = held.first;
    }
    if (piece.first >= piece.end) continue;
    make_ready(state, piece, withholds_ ? Delivered::withhold : Delivered::recover);
    if (state.top_level != 0) steps += piece.end - piece.first - 1;  // message by message
  }
  state.pay(static_cast<WorkUnits>(steps) * kStepCost);
  return steps < most;
}

/// Restores a delivery of the former leader that a client still holds. Settled deliveries are
/// ignored.
void TakeOver::hold_again(QueueState& state, const Holding& holding, const Holders& holders) {
  const IntervalSet& live = state.ledger.recorded().live;
  const Position p = holding.position;
  if (!live.contains(p) || not_ready_.contains(p)) return;
  not_ready_.insert(p, p + 1);
  holders.hold(holding.holder, check_out(state, holding, not_ready_.count() == live.count()));
}

}  // namespace warren::broker
