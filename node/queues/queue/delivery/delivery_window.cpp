#include "node/queues/queue/delivery/delivery_window.h"

#include <algorithm>
#include <utility>

#include "node/queues/queue/consumers.h"
#include "node/queues/queue/queue_state.h"

namespace warren::broker {

namespace {

/// The number of messages that the consumers can hold together, from 1 to `limit`.
std::uint64_t holding_capacity(const Consumers& consumers, std::uint64_t limit) {
  std::uint64_t total = 0;
  for (const auto& consumer : consumers.all()) {
    if (consumer->waiting) continue;
    const ConsumerSpec& spec = consumer->spec;
    const std::uint64_t prefetch = spec.no_ack || spec.prefetch == 0 ? limit : spec.prefetch;
    const std::uint64_t room = std::min(consumer->sink->room(), limit);
    total += std::min(prefetch, consumer->holder->held.size() + room);
    if (total >= limit) return limit;
  }
  return std::max<std::uint64_t>(total, 1);
}

/// The end of a window of `size` fresh messages. If the level has fewer, the window includes some
/// future messages, so that a queue which is polled does not need a sync for each of them.
Position window_end(const QueueState& state, unsigned level, std::uint64_t size) {
  const auto [end, missing] = state.ready.skip_fresh(level, size);
  if (missing == 0) return end;
  return state.ledger.next() + std::min<std::uint64_t>(missing, DeliveryWindow::kMostForGet);
}

void raise_watermark(Ledger& ledger, unsigned scope, Position to) {
  DeliveryMarks marks = ledger.marks().latest();
  if (marks.raise(scope, to)) ledger.replace_marks(marks);
}

/// Keeps a window of `size` positions, whatever their priority. Returns as DeliveryWindow::open.
Position reserve_positions(QueueState& state, const Run& run, const ReadyIndex::Head& at,
                           std::uint32_t size) {
  Ledger& ledger = state.ledger;
  const Position end = ledger.deliverable_end(run, at.level);
  if (end == Ledger::kNeedsNoWatermark) return end;
  const unsigned scope =
      !run.logged() && state.logs_marks() ? DeliveryMarks::kPositions : DeliveryMarks::kAll;
  const Position p = at.first, mark = ledger.marks().latest().of(scope);
  if (run.logged() && mark == ledger.next()) return end;  // The enqueue records raise it.
  // Messages that are not logged have no such records, so their window includes future positions.
  const Position target =
      run.logged() ? std::min(ledger.next() + DeliveryWindow::kMostForGet, p + size) : p + size;
  const bool is_due = p >= mark || (p + size / 2 >= mark && target >= mark + size / 4);
  if (is_due && ledger.may_leave(run)) raise_watermark(ledger, scope, target);
  return end;
}

}  // namespace

DeliveryWindow::Use& DeliveryWindow::use() {
  if (!use_) use_ = std::make_unique<Use>();
  return *use_;
}

std::uint64_t DeliveryWindow::size_for(const QueueState& state, const Consumers* consumers) {
  Use& now = use();
  if (consumers == nullptr) return std::min<std::uint64_t>(now.pace, kMostForGet);
  const std::uint64_t most = state.ledger.options().watermark_reserve;
  if (now.capacity == 0)
    now.capacity = holding_capacity(*consumers, std::min(most, state.gate.largest_room()));
  // A fast consumer with a tiny prefetch limit would otherwise spend half of its time on commits.
  const std::uint64_t largest = std::max<std::uint64_t>(kMostMultiple * now.capacity, kMostForGet);
  return std::min(most, std::clamp(now.pace, kLeastMultiple * now.capacity, largest));
}

std::uint64_t DeliveryWindow::room_for(QueueState& state, const Consumers& consumers,
                                       std::uint64_t count) {
  if (consumers.empty()) return 0;
  const std::uint64_t backlog = state.ready.count();
  if (!state.logs_marks())
    return backlog + count <= state.ledger.options().watermark_reserve ? count : 0;
  const std::uint64_t size = size_for(state, &consumers);
  if (backlog >= size || state.ledger.log()->is_handing_over()) return 0;
  return std::min(count, size - backlog);
}

Position DeliveryWindow::open(QueueState& state, const Consumers* consumers, const Run& run,
                              const ReadyIndex::Head& head) {
  Ledger& ledger = state.ledger;
  if (!run.logged() || !state.logs_marks())
    return reserve_positions(state, run, head,
                             consumers ? ledger.options().watermark_reserve : kMostForGet);
  Use& now = use();
  if (now.has_waited) {
    now.since = state.now_steady;
    now.delivered = 0;
  }
  if (head.level >= now.extend_at.size()) now.extend_at.resize(head.level + 1);
  const Position mark = ledger.marks().latest().of(head.level);
  const bool is_half_used =
      !head.returned && mark < ledger.next() && head.first >= now.extend_at[head.level];
  if ((head.first >= mark || is_half_used) && !ledger.log()->is_handing_over())
    extend(state, consumers, head);
  const Position end = ledger.deliverable_end(run, head.level);
  now.has_waited = end <= head.first;
  return end;
}

Position DeliveryWindow::open_at(QueueState& state, const Run& run, const ReadyIndex::Head& at) {
  constexpr std::uint32_t kNeighbours = 1024;  // They are likely to be taken too.
  // The ledger of a copy may log the run later.
  if (run.logged() || state.ledger.is_copy()) note_out_of_order(at.first + 1);
  if (run.logged() && state.logs_marks() && state.ledger.log()->is_handing_over())
    return state.ledger.deliverable_end(run, at.level);
  return reserve_positions(state, run, at, kNeighbours);
}

/// The pace is at most four times the deliveries that were counted, because a few quick ones may
/// be chance.
void DeliveryWindow::measure_pace(Millis now) {
  const std::uint64_t delivered = std::exchange(use_->delivered, 0);
  if (delivered == 0) return;
  const Millis elapsed = std::max(now - std::exchange(use_->since, now) + 1, kLookAheadMs / 4);
  use_->pace =
      std::max<std::uint64_t>(1, delivered * kLookAheadMs / static_cast<std::uint64_t>(elapsed));
}

void DeliveryWindow::extend(QueueState& state, const Consumers* consumers,
                            const ReadyIndex::Head& head) {
  const unsigned scope = state.top_level == 0 ? DeliveryMarks::kAll : head.level;
  if (head.returned) {  // A copy that was lost has delivered it.
    note_out_of_order(head.end);
    return raise_watermark(state.ledger, scope, head.end);
  }
  measure_pace(state.now_steady);
  use_->capacity = 0;  // Credit and shared prefetch limits change without notice.
  const std::uint64_t size = size_for(state, consumers);
  use_->extend_at[head.level] = window_end(state, head.level, (size + 1) / 2);
  raise_watermark(state.ledger, scope, window_end(state, head.level, size));
}

void DeliveryWindow::note_out_of_order(Position end) {
  Use& now = use();
  now.out_of_order_end = std::max(now.out_of_order_end, end);
}

/// Whether some level has more than `size` fresh messages below a watermark that may be lowered.
bool DeliveryWindow::exceeds(const QueueState& state, std::uint64_t size) const {
  const Position least = use_ ? use_->out_of_order_end : 0;
  for (unsigned level = 0; level <= state.top_level; ++level) {
    const auto [end, missing] = state.ready.skip_fresh(level, size + 1);
    const Position mark = state.ledger.marks().latest().of(level);
    if (missing == 0 && end <= mark && least < mark) return true;
  }
  return false;
}

void DeliveryWindow::close(QueueState& state) {
  if (!exceeds(state, 0) || !state.logs_marks()) return;
  const DeliveryMarks& before = state.ledger.marks().latest();
  std::vector<Position> lowered;
  for (unsigned level = 0; level <= state.top_level; ++level) {
    const auto [end, missing] = state.ready.skip_fresh(level, 1);
    const Position first_fresh = missing == 0 ? end - 1 : state.ledger.next();
    lowered.push_back(std::min(before.of(level), std::max(first_fresh, use().out_of_order_end)));
  }
  DeliveryMarks after = before;
  after.all = std::ranges::min(lowered);
  after.higher = {};
  for (unsigned level = 0; level < lowered.size(); ++level) after.raise(level, lowered[level]);
  after.raise(DeliveryMarks::kPositions, before.reserved_below());
  state.ledger.replace_marks(after);
}

void DeliveryWindow::shrink(QueueState& state, const Consumers& consumers) {
  // A queue that waits for a slow disc only seems idle.
  if (!use_ || state.waits || !state.ledger.marks().is_durable()) return;
  use_->pace = 1;
  if (exceeds(state, consumers.empty() ? 0 : size_for(state, &consumers))) close(state);
  if (use_->out_of_order_end == 0) use_.reset();
}

}  // namespace warren::broker
