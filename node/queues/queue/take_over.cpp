#include "node/queues/queue/take_over.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/bound.h"
#include "base/plumbing/probe.h"
#include "node/queues/queue/once/outbox.h"

namespace warren::broker {

namespace {

Held logged_message(const QueueState& state, Position p) {
  Held held{};
  held.position = p;
  held.level = state.level_at(p);
  held.persistent = held.logged = true;
  return held;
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
      state.unready.withhold({first, split});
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
  state.ready.put_behind(state.level_at(p), p, std::min(before, state.ledger.next()));
  if (++stretch.key().second < stretch.mapped()) stretches.insert(std::move(stretch));
}

/// Whether the messages are ready in the place that their positions give them. With strict
/// priorities, a returned message stays ahead of those with a higher one.
bool keep_their_places(const QueueState& state, const codec::Returns& returns) {
  if (returns.is_parcel()) return false;
  if (state.settings->delays) return true;  // the count marks a release
  return returns.until <= state.host.wall_ms() && !state.ranked && returns.before == 0;
}

/// Resumes a dead letter or a commit that the former leader has not finished.
void resume_departure(QueueState& state, Position p, const codec::Returns& mark) {
  WARREN_PROBE("a new leader resumes a dead letter or a commit");
  if (mark.is_parcel()) return state.unready.commits().inherit_parcel(p, mark);
  Held held = logged_message(state, p);
  held.body_bytes =
      static_cast<std::uint32_t>(std::min<std::uint64_t>(mark.dead_bytes(), state.ready_bytes));
  state.ready_bytes -= held.body_bytes;
  if (mark.is_committed()) {
    WARREN_PROBE("a new leader inherits a committed delivery");
    state.unready.hold(kCommitHolder, held, MessageState::unplaced);
    return state.unready.commits().inherit_delivery(p, mark);
  }
  state.unready.dead_letters().keep(held, mark.death_reason(), MessageState::unplaced);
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
    const bool waits = !returns.dead() && returns.until > state.host.wall_ms();
    const MessageState from =
        delivered == Delivered::release ? MessageState::withheld : MessageState::unplaced;
    live.each(run->first, run->end(), [&](const Range& piece) {
      for (Position p = piece.first; p < piece.end; ++p)
        if (waits)
          state.unready.retry(logged_message(state, p), returns.until, from);
        else if (returns.before != 0)
          note_at_back(at_back, returns.before, p);
        else
          state.ready.put_back(state.level_at(p), p);
    });
  }
  while (!at_back.empty()) restore_at_back(state, at_back);
  ready.each([&](const Range& range) { make_ready(state, range, delivered); });
}

}  // namespace

void restore_messages(QueueState& state, const IntervalSet& live) {
  restore_sums(state);
  place_messages(state, live, Delivered::recover);
}

void release_withheld(QueueState& state) {
  if (state.unready.withheld().empty()) return;
  place_messages(state, state.unready.take_withheld(), Delivered::release);
  state.wants_pump = true;
}

void TakeOver::forget(HolderId first, HolderId end) {
  for (std::size_t i = looked_at_; i < holdings_.size(); ++i)
    if (holdings_[i].holder >= first && holdings_[i].holder < end) holdings_[i].position = 0;
  std::erase_if(returns_,
                [&](const Holding& one) { return one.holder >= first && one.holder < end; });
}

bool TakeOver::step(QueueState& state) {
  if (!std::exchange(begun_, true)) restore_sums(state);
  constexpr WorkUnits kStepCost = 250;  // of a holding or a range
  /// These steps let a usual queue be served at once.
  static constexpr Bound<std::uint64_t> kAssuredSteps{"assured take-over", 256, 1};
  const std::size_t most =
      std::max<std::uint64_t>(kAssuredSteps, state.host.turn_budget().room_for(kStepCost));
  std::size_t steps = grant_claims(state, most);
  steps += place_returned(state, most - steps);
  steps += place_others(state, most - steps);
  state.pay(static_cast<WorkUnits>(steps) * kStepCost);
  return steps < most;
}

std::size_t TakeOver::grant_claims(QueueState& state, std::size_t most) {
  const IntervalSet& live = state.ledger.recorded().live;
  Claims claims(state);
  std::size_t steps = 0;
  for (; looked_at_ < holdings_.size() && steps < most; ++looked_at_, ++steps) {
    const Holding& holding = holdings_[looked_at_];
    state.ledger.skip(holding.position);
    if (!live.contains(holding.position) || state.ledger.failures(holding.position).is_decided())
      continue;
    if (!not_ready_.contains(holding.position))
      claims.restore_counts(holding);
    else if (holding.is_acknowledged())
      claims.acknowledge_granted(holding.position);
    holding.claim == Claim::returned ? returns_.push_back(holding)
                                     : hold_again(state, claims, holding);
  }
  for (; !returns_.empty() && steps < most; returns_.pop_back(), ++steps)
    if (!claims.is_known_return(returns_.back())) hold_again(state, claims, returns_.back());
  claims.finish();
  return steps;
}

/// Restores a delivery of the former leader that a client still holds. Settled deliveries are
/// ignored.
void TakeOver::hold_again(QueueState& state, Claims& claims, const Holding& holding) {
  const IntervalSet& live = state.ledger.recorded().live;
  const Position p = holding.position;
  if (!live.contains(p) || not_ready_.contains(p)) return;
  not_ready_.insert(p, p + 1);
  claims.grant_unplaced(holding, not_ready_.count() == live.count());
}

std::size_t TakeOver::place_returned(QueueState& state, std::size_t most) {
  std::size_t steps = 0;
  for (; steps < most; ++steps) {
    const auto run = state.ledger.returned().next_from(returned_ + 1);
    if (!run) break;
    const Position p = run->first;
    const codec::Returns& returns = run->returns;
    const bool in_place = keep_their_places(state, returns);
    returned_ = in_place ? run->end() - 1 : p;
    if (returns.tenure != 0) state.outbox().inherit({p, returns, returned_ + 1 - p});
    constexpr std::size_t kRouteBytesPerStep = 32;  // Each target of a dead letter is noted.
    if (returns.dead())
      steps = std::min(most - 1, steps + returns.route.bytes().size() / kRouteBytesPerStep);
    if (in_place || not_ready_.contains(p)) continue;
    const bool due = returns.until <= state.host.wall_ms();
    not_ready_.insert(p, p + 1);
    if (returns.dead())
      resume_departure(state, p, returns);
    else if (due && withholds_)
      state.unready.withhold({p, p + 1});
    else if (returns.before != 0)
      note_at_back(at_back_, returns.before, p);
    else if (due)
      state.ready.put_back(state.level_at(p), p);
    else
      state.unready.retry(logged_message(state, p), returns.until, MessageState::unplaced);
  }
  for (; !at_back_.empty() && steps < most; ++steps) restore_at_back(state, at_back_);
  return steps;
}

std::size_t TakeOver::place_others(QueueState& state, std::size_t most) {
  const IntervalSet& live = state.ledger.recorded().live;
  std::size_t steps = 0;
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
  return steps;
}

}  // namespace warren::broker
