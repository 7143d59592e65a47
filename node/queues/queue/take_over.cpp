// How a dispatcher begins: with what a log had when the node started, or with what another member
// of the group served.
#include <algorithm>

#include "node/queues/queue/dispatcher.h"

namespace warren::broker {

void Dispatcher::recovered(const IntervalSet& live) {
  ready_bytes_ = ledger_.logged_tally().bytes;
  persistent_ = ledger_.logged_tally();
  IntervalSet ready = live;
  for (const auto& [p, returns] : ledger_.returned())
    if (returns.until > host_.wall_ms()) {
      ready.erase(p, p + 1);
      rest_again(p, returns.until);
    }
  ready.each([&](const Range& range) { make_ready(range); });
  begin_reading_again();
  wants_pump_ = true;
}

void Dispatcher::make_ready(Range range) {
  const Position watermark = ledger_.watermark();
  const auto add = [&](unsigned level, Position first, Position end) {
    const Position split = std::clamp(watermark, first, end);
    if (first < split) ready_.recover(level, Range{first, split});
    if (split < end) ready_.push(level, split, end);
  };
  if (top_level_ == 0) return add(0, range.first, range.end);
  const RunTable& runs = ledger_.runs();
  for (Position p = range.first; p < range.end;) {
    const Run& run = runs.at(runs.find(p, runs.end_id()));
    const Position end = std::min(range.end, run.end());
    for (; p < end; ++p)
      add(std::min<unsigned>(run.level_of(static_cast<std::uint32_t>(p - run.first)), top_level_),
          p, p + 1);
  }
}

bool Dispatcher::take_over(TakeOver& rest) {
  const IntervalSet& live = ledger_.recorded().live;
  if (rest.looked_at == 0 && rest.next == 0) {
    ready_bytes_ = ledger_.logged_tally().bytes;
    persistent_ = ledger_.logged_tally();
    consumers_.expect(rest.subscribers.active);
    leading_ = std::make_unique<Leading>();
    leading_->active_expected_until = host_.steady_ms() + kActiveExpected;
    if (!quorum_ && !settings_->single_active)
      leading_->exclusive_expected = rest.subscribers.active;
    // An auto-delete queue ends only if no consumer is known to be left, and none comes from a node
    // that was not heard.
    had_consumer_ = rest.subscribers.ever && rest.subscribers.count == 0;
    leading_->consumers_expected = def_.auto_delete && had_consumer_ ? 1 : rest.subscribers.count;
    leading_->consumers_again = rest.subscribers.again;
  }
  std::size_t steps = 0;
  std::vector<Position> settled;
  for (; rest.looked_at < rest.holdings.size() && steps < kTakeOverStep;
       ++rest.looked_at, ++steps) {
    const Holding& holding = rest.holdings[rest.looked_at];
    hold_again(rest.held, holding);
    if (holding.holder == 0) settled.push_back(holding.position);
  }
  if (!settled.empty()) settle(0, settled, Settle::ack);
  const auto& returned = ledger_.returned();
  for (auto at = returned.upper_bound(rest.returned); at != returned.end() && steps < kTakeOverStep;
       ++at, ++steps) {
    const auto& [p, returns] = *at;
    rest.returned = p;
    if (returns.until <= host_.wall_ms() || rest.held.contains(p)) continue;
    rest.held.insert(p, p + 1);
    returns.dead() ? die_again(p, returns) : rest_again(p, returns.until);
  }
  for (; steps < kTakeOverStep; ++steps) {
    Range piece = live.next_from(rest.next);
    if (top_level_ != 0 && piece.end - piece.first > kTakeOverStep - steps)
      piece.end = piece.first + kTakeOverStep - steps;
    if (piece.end == 0) {
      begin_reading_again();
      wants_pump_ = true;
      return true;
    }
    const Range held = rest.held.next_from(piece.first);
    rest.next = piece.end;
    if (held.end != 0 && held.first < piece.end) {
      rest.next = held.end;
      piece.end = held.first;
    }
    if (piece.first >= piece.end) continue;
    make_ready(piece);
    if (top_level_ != 0) steps += piece.end - piece.first - 1;  // message by message
  }
  return false;
}

/// A dead letter that the former leader kept for its targets.
void Dispatcher::die_again(Position p, const codec::Returns& mark) {
  Held held{};
  held.position = p;
  held.body_bytes =
      static_cast<std::uint32_t>(std::min<std::uint64_t>(mark.dead_bytes(), ready_bytes_));
  held.persistent = held.logged = true;
  ready_bytes_ -= held.body_bytes;
  keep_dying(held, mark.beyond_limit() ? DeathReason::delivery_limit : DeathReason::rejected);
}

/// A delivery of the former leader whose client goes on with it. Settled ones are ignored.
void Dispatcher::hold_again(IntervalSet& held_now, const Holding& holding) {
  const IntervalSet& live = ledger_.recorded().live;
  const Position p = holding.position;
  ledger_.skip(p);
  if (!live.contains(p) || held_now.contains(p)) return;
  held_now.insert(p, p + 1);
  const RunTable& runs = ledger_.runs();
  const Run& run = runs.at(runs.find(p, runs.end_id()));
  Held held{};
  held.position = p;
  held.level =
      std::min<unsigned>(run.level_of(static_cast<std::uint32_t>(p - run.first)), top_level_);
  // The last one takes what is left: a wrong number of another node must not stay in the sums.
  held.body_bytes =
      held_now.count() == live.count()
          ? static_cast<std::uint32_t>(ready_bytes_)
          : static_cast<std::uint32_t>(std::min<std::uint64_t>(holding.body_bytes, ready_bytes_));
  held.persistent = held.logged = true;
  ready_bytes_ -= held.body_bytes;
  holder_of(holding.holder).held.add(held);
  for (Tally* tally : {&unacked_, &unacked_logged_, &persistent_unacked_})
    tally->add(1, held.body_bytes);
}

}  // namespace warren::broker
