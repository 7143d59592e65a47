#include "node/queues/queue/returns/return_backlog.h"

#include <algorithm>
#include <utility>

#include "base/bound.h"
#include "node/queues/queue/returns/suspect_trials.h"
#include "node/queues/queue/unready/unready_messages.h"

namespace warren::broker {
namespace {

constexpr WorkUnits kReturnCost = 400;
constexpr WorkUnits kCountedReturnCost = 1'500;  // including the replay of its count
/// Each call makes this many returns, whatever the budget says.
constexpr Bound<std::size_t> kReturnsAtOnce{"assured returns", 16, 1};

}  // namespace

bool ReturnBacklog::may_go_on(std::size_t done_in_call) {
  return done_in_call < kReturnsAtOnce || state_.has_time();
}

void ReturnBacklog::settle(HeldRing& from, std::span<const Position> positions, Settle how,
                           std::string_view headers) {
  const bool to_back = state_.settings->requeues_to_back && how != Settle::unseen;
  Departures::Returning together = departures_.returning(consumers_);
  together.to_back = to_back;
  std::size_t now = 0;
  for (; now < positions.size() && empty() && may_go_on(now); ++now)
    if (const auto held = from.take(positions[now])) carry_out(together, *held, how, headers);
  departures_.drop_beyond_length(together);
  if (now == positions.size()) return;

  Settlement later{{}, how, to_back, std::string(headers)};
  for (const Position p : positions.subspan(now))
    if (const auto held = from.take(p)) {
      later.held.add(*held);
      later.order.push_back(p);
    }
  if (later.held.empty()) return;
  std::ranges::reverse(later.order);
  waiting_.push_back(std::move(later));
  state_.wants_pump = true;
}

void ReturnBacklog::release(HeldRing held, Settle how) {
  if (held.empty()) return;
  if (state_.trials) state_.trials->note_release(held);
  waiting_.push_back({std::move(held), how});
  go_on();
}

void ReturnBacklog::pump() {
  if (!empty()) go_on();
}

void ReturnBacklog::finish() {
  while (!empty()) pump();
}

void ReturnBacklog::go_on() {
  for (std::size_t done = 0; !empty() && may_go_on(done);) {
    Settlement& next = waiting_.front();
    Departures::Returning together = departures_.returning(consumers_);
    together.to_back = next.to_back;
    for (; !next.held.empty() && may_go_on(done); ++done) {
      const Position p = next.order.empty() ? next.held.lowest() : next.order.back();
      if (!next.order.empty()) next.order.pop_back();
      if (const auto held = next.held.take(p)) carry_out(together, *held, next.how, next.headers);
    }
    departures_.drop_beyond_length(together);
    if (next.held.empty()) waiting_.pop_front();
  }
  waiting_.rest();
  state_.wants_pump |= !empty();
}

void ReturnBacklog::carry_out(Departures::Returning& together, const Held& held, Settle how,
                              std::string_view headers) {
  const Position p = held.position;
  state_.pay(state_.counts_returns() ? kCountedReturnCost : kReturnCost);
  UnreadyMessages& unready = state_.unready;
  state_.note_settlement(p, how, headers);
  if (is_rejection(how)) return unready.dead_letters().bury(held, DeathReason::rejected, kState);
  const auto [beyond_limit, until] = state_.count_return(p, how, headers);
  if (beyond_limit) return unready.dead_letters().bury(held, DeathReason::delivery_limit, kState);
  state_.ready_bytes += held.body_bytes;
  state_.wants_pump = true;
  if (until == 0 && how != Settle::unseen) note_return(p);
  if (until == 0 && together.to_back) state_.log_place_at_back(p);
  // The former leader may have passed a reported return on to a node that has not reported yet.
  if (held.is_claimed_return && state_.withholds) {
    unready.withhold({p, p + 1});
    return unready.note_move(held, kState, MessageState::withheld);
  }
  until != 0 ? unready.retry(held, until, kState) : make_ready(held, together.to_back);
  if (together.limited) together.messages.push_back(held);
}

void ReturnBacklog::make_ready(const Held& held, bool to_back) {
  to_back ? state_.ready.put_behind(held.level, held.position, state_.ledger.next())
          : state_.ready.put_back(held.level, Position{held.position});
  state_.unready.note_move(held, kState, MessageState::ready);
}

Position ReturnBacklog::lowest() const {
  Position lowest = ~Position{0};
  for (const Settlement& settlement : waiting_)
    if (!settlement.held.empty()) lowest = std::min(lowest, settlement.held.lowest());
  return lowest;
}

void ReturnBacklog::note_return(Position p) {
  ReturnedMessage& returned = state_.history().returned;
  if (const Millis now = state_.host.steady_ms(); returned.follows(p, now))
    returned.note(p, ReturnCounts::decode(state_.ledger.failures(p).count).returns, now);
}

std::uint64_t ReturnBacklog::returning() const {
  std::uint64_t count = 0;
  for (const Settlement& settlement : waiting_)
    if (!is_rejection(settlement.how)) count += settlement.held.size();
  return count;
}

std::uint64_t ReturnBacklog::rejected() const {
  std::uint64_t count = 0;
  for (const Settlement& settlement : waiting_)
    if (is_rejection(settlement.how)) count += settlement.held.size();
  return count;
}

std::size_t ReturnBacklog::memory_bytes() const {
  std::size_t bytes = 0;
  for (const Settlement& settlement : waiting_)
    bytes += sizeof settlement + settlement.held.memory_bytes() +
             settlement.order.capacity() * sizeof(Position);
  return bytes;
}

void ReturnBacklog::notify() {
  if (observers_.empty() || !empty()) return;
  for (const auto& then : std::exchange(observers_, {})) then();
}

}  // namespace warren::broker
