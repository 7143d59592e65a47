#include "node/queues/queue/take_over.h"

#include <algorithm>

namespace warren::broker {

namespace {

unsigned logged_level_of(const QueueState& state, Position p) {
  const RunTable& runs = state.ledger.runs();
  const Run& run = runs.at(runs.find(p, runs.end_id()));
  return state.level_of(run.level_of(static_cast<std::uint32_t>(p - run.first)));
}

void restore_sums(QueueState& state) {
  state.ready_bytes = state.ledger.logged_tally().bytes;
  state.persistent = state.ledger.logged_tally();
}

void make_ready(QueueState& state, Range range) {
  const Position watermark = state.ledger.watermark();
  const auto add = [&](unsigned level, Position first, Position end) {
    const Position split = std::clamp(watermark, first, end);
    if (first < split) state.ready.recover(level, Range{first, split});
    if (split < end) state.ready.push(level, split, end);
  };
  if (state.top_level == 0) return add(0, range.first, range.end);
  const RunTable& runs = state.ledger.runs();
  for (Position p = range.first; p < range.end;) {
    const Run& run = runs.at(runs.find(p, runs.end_id()));
    const Position end = std::min(range.end, run.end());
    for (; p < end; ++p)
      add(state.level_of(run.level_of(static_cast<std::uint32_t>(p - run.first))), p, p + 1);
  }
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

}  // namespace

void restore_messages(QueueState& state, const IntervalSet& live) {
  restore_sums(state);
  IntervalSet ready = live;
  for (const auto& [p, returns] : state.ledger.returned())
    if (returns.until > state.host.wall_ms()) {
      ready.erase(p, p + 1);
      state.retries.add(p, returns.until, logged_level_of(state, p));
    }
  ready.each([&](const Range& range) { make_ready(state, range); });
}

void TakeOver::forget(HolderId first, HolderId end) {
  for (std::size_t i = looked_at_; i < holdings_.size(); ++i)
    if (holdings_[i].holder >= first && holdings_[i].holder < end) holdings_[i].position = 0;
}

bool TakeOver::step(QueueState& state, DeadLetterSender& dead_letters, const Holders& holders) {
  if (!std::exchange(begun_, true)) restore_sums(state);
  const IntervalSet& live = state.ledger.recorded().live;
  std::size_t steps = 0;
  std::vector<Position> settled;
  for (; looked_at_ < holdings_.size() && steps < kStep; ++looked_at_, ++steps) {
    const Holding& holding = holdings_[looked_at_];
    hold_again(state, holding, holders);
    if (holding.holder == 0) settled.push_back(holding.position);
  }
  if (!settled.empty()) holders.acknowledge(0, settled);
  const auto& returned = state.ledger.returned();
  for (auto at = returned.upper_bound(returned_); at != returned.end() && steps < kStep;
       ++at, ++steps) {
    const auto& [p, returns] = *at;
    returned_ = p;
    if (returns.until <= state.host.wall_ms() || not_ready_.contains(p)) continue;
    not_ready_.insert(p, p + 1);
    if (returns.dead())
      die_again(state, dead_letters, p, returns);
    else
      state.retries.add(p, returns.until, logged_level_of(state, p));
  }
  for (; steps < kStep; ++steps) {
    Range piece = live.next_from(next_);
    if (state.top_level != 0 && piece.end - piece.first > kStep - steps)
      piece.end = piece.first + kStep - steps;
    if (piece.end == 0) return true;
    const Range held = not_ready_.next_from(piece.first);
    next_ = piece.end;
    if (held.end != 0 && held.first < piece.end) {
      next_ = held.end;
      piece.end = held.first;
    }
    if (piece.first >= piece.end) continue;
    make_ready(state, piece);
    if (state.top_level != 0) steps += piece.end - piece.first - 1;  // message by message
  }
  return false;
}

/// Restores a delivery of the former leader that a client still holds. Settled deliveries are
/// ignored.
void TakeOver::hold_again(QueueState& state, const Holding& holding, const Holders& holders) {
  const IntervalSet& live = state.ledger.recorded().live;
  const Position p = holding.position;
  state.ledger.skip(p);
  if (!live.contains(p) || not_ready_.contains(p)) return;
  not_ready_.insert(p, p + 1);
  Held held{};
  held.position = p;
  held.level = logged_level_of(state, p);
  // The last message takes all remaining bytes, so that a wrong size from another node does not
  // stay in the sums.
  held.body_bytes = not_ready_.count() == live.count()
                        ? static_cast<std::uint32_t>(state.ready_bytes)
                        : static_cast<std::uint32_t>(
                              std::min<std::uint64_t>(holding.body_bytes, state.ready_bytes));
  held.persistent = held.logged = true;
  state.ready_bytes -= held.body_bytes;
  holders.hold(holding.holder, held);
}

}  // namespace warren::broker
