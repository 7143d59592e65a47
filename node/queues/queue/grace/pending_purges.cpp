#include "node/queues/queue/grace/pending_purges.h"

#include <algorithm>
#include <utility>

#include "base/bound.h"
#include "node/queues/queue/delivery/checkout.h"
#include "node/queues/queue/keys/message_groups.h"

namespace warren::broker {

namespace {

void read_withheld_ahead(QueueState& state, Position from) {
  constexpr int kRunsAhead = 128;
  if (state.ledger.failed()) return;
  const RunTable& runs = state.ledger.runs();
  std::uint64_t id = 0, bytes = 0;
  for (int n = 0; n < kRunsAhead && bytes < state.ledger.options().read_ahead_bytes; ++n) {
    const Range next = state.unready.withheld().next_from(from);
    if (next.end == 0) return;
    id = runs.find(next.first, id);
    if (!runs.at(id).block) state.ledger.pager().request(id);
    bytes += runs.at(id).bytes;
    from = runs.at(id).end();
  }
}

}  // namespace

std::uint64_t purge_once(Dispatcher& queue, const Origin& id) {
  QueueState& state = queue.state();
  if (const auto earlier = state.ledger.repeats().producers().purged_by(id)) return *earlier;
  const std::uint64_t removed = queue.purge(id);
  if (removed != 0) state.history().account.purged += removed;
  return removed;
}

void PendingPurges::add(const PendingRequest& request, Done done) {
  const Origin id = request.id();
  purges_.push_back(
      {id, Requester(), std::move(done), state_.ledger.repeats().producers().purged_by(id)});
  advance();
  // A client may send a purge and close at once, so the caller matters only after a wait.
  if (!purges_.empty()) purges_.back().caller = request.requester();
}

void PendingPurges::advance() {
  // Purges act in their order, so these are all behind `last_acted_`.
  std::erase_if(purges_, [this](const Purge& purge) {
    if (purge.removed || !purge.caller.has_gone()) return false;
    state_.unready.when_settled([done = purge.done] { done(std::nullopt); });
    return true;
  });
  for (std::size_t at = 0; at < purges_.size(); ++at) {
    Purge& purge = purges_[at];
    if (purge.removed) continue;
    if (!measure()) return;
    if (!state_.ledger.repeats().producers().purged_by(purge.id)) last_acted_ = at;
    purge.removed = purge_once(queue_, purge.id);
  }
  if (state_.unready.count<MessageState::withheld>() == 0) answer_all();
}

void PendingPurges::answer_all() {
  last_acted_.reset();
  for (const Purge& purge : std::exchange(purges_, {})) {
    const auto logged = state_.ledger.repeats().producers().purged_by(purge.id);
    const std::uint64_t removed = std::max(purge.removed.value_or(0), logged.value_or(0));
    // An answer may call the queue, so it joins those that the queue gives after its pump.
    state_.unready.when_settled([done = purge.done, removed] { done(removed); });
  }
}

bool PendingPurges::measure() {
  constexpr WorkUnits kMeasureCost = 250;
  static constexpr Bound<std::uint64_t> kAssuredMessages{"assured purge", 256, 1};
  const auto add_size = [this](const Delivery& shown) {
    measured_.insert(shown.position, shown.position + 1);
    measured_bytes_ += shown.message.body_size();
  };
  auto left =
      std::max<std::uint64_t>(kAssuredMessages, state_.host.turn_budget().room_for(kMeasureCost));
  for (Position p = 0; measured_.count() < state_.unready.withheld().count() && left > 0;) {
    p = state_.unready.withheld().next_from(p).first;
    if (const Range known = measured_.next_from(p); known.first == p) {
      p = known.end;
    } else if (show_message(state_, p, true, add_size) == Peeked::shown) {
      --left;
      state_.pay(kMeasureCost);
    } else {
      read_withheld_ahead(state_, p);
      state_.waits = true;
      return false;
    }
  }
  if (left == 0) state_.wants_pump = true;
  return left > 0;
}

std::optional<Tally> PendingPurges::withheld_tally() const {
  if (measured_.count() != state_.unready.withheld().count()) return std::nullopt;
  return Tally{measured_.count(), measured_bytes_};
}

void PendingPurges::note_claims(std::span<const Holding> holdings) {
  for (const Holding& holding : holdings) {
    const Position p = holding.position;
    if (!measured_.contains(p) || state_.unready.withheld().contains(p)) continue;
    measured_.erase(p, p + 1);
    measured_bytes_ -= std::min<std::uint64_t>(measured_bytes_, holding.body_bytes);
  }
}

void PendingPurges::remove_withheld() {
  const IntervalSet unclaimed = std::exchange(measured_, {});
  const std::uint64_t bytes = std::min(std::exchange(measured_bytes_, 0), state_.ready_bytes);
  if (!empty()) state_.wants_pump = true;
  if (spares_withheld_ || !last_acted_ || unclaimed.empty()) return;
  std::vector<Range> stay{{0, 0}};
  unclaimed.each([&](const Range& range) {
    state_.unready.take({range, MessageState::withheld});
    stay.back().end = range.first;
    stay.push_back({range.end, state_.ledger.next()});
  });
  Purge& purge = purges_[*last_acted_];
  *purge.removed += unclaimed.count();
  Tally logged = state_.ledger.logged_tally();
  logged.sub(unclaimed.count(), bytes);
  state_.ledger.purge(stay, logged, {purge.id, *purge.removed});
  state_.persistent.sub(unclaimed.count(), bytes);
  state_.ready_bytes -= bytes;
  state_.history().account.purged += unclaimed.count();
  if (state_.groups) state_.groups->restart();
}

}  // namespace warren::broker
