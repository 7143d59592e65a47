#include "node/queues/queue/ready_index.h"

namespace warren::broker {
namespace {

constexpr unsigned kHighTurnsPerRound = 2;

}  // namespace

/// Messages that were returned to the front go first. A normal message has its turn only if it is older than the high one.
ReadyIndex::Head ReadyIndex::weighted_head() const {
  Head high = head_of(1), normal = head_of(0);
  if (high.returned && !high.behind) return high;
  if (normal.returned && !normal.behind) return normal;
  if (turn_ < kHighTurnsPerRound) {
    high.end = std::min(high.end, high.first + kHighTurnsPerRound - turn_);
    return high;
  }
  const auto arrival = [this](const Head& head) {
    return head.behind ? at_level(head.level).behind->entries().front().before : head.first;
  };
  Head older = arrival(high) < arrival(normal) ? high : normal;
  older.end = older.first + 1;
  return older;
}

void ReadyIndex::put_back(unsigned level, Position p) { put_back(level, Range{p, p + 1}); }

void ReadyIndex::put_back(unsigned level, Range r) {
  if (!returns_first_) return recover(level, r);
  if (order_ == Order::strict) level = kStrictLevels - 1;
  auto& ahead = make_level(level).ahead;
  if (!ahead) ahead = std::make_unique<Ahead>();
  if (!ahead->order.empty() && ahead->order.back().end == r.first)
    ahead->order.back().end = r.end;
  else
    ahead->order.push_back(r);
  ahead->all.insert(r.first, r.end);
  added(level, r.end - r.first);
}

std::size_t ReadyIndex::restore_order_of_returned() {
  std::size_t ranges = 0;
  for (Level& level : levels_) {
    if (!level.ahead) continue;
    level.ahead->order.clear();
    level.ahead->all.each([&level](const Range& r) { level.ahead->order.push_back(r); });
    ranges += level.ahead->all.range_count();
  }
  return ranges;
}

void ReadyIndex::set_returns_first(bool returns_first) {
  returns_first_ = returns_first;
  is_sorting_ = !returns_first && std::ranges::any_of(levels_, [](const Level& l) { return l.ahead != nullptr; });
}

void ReadyIndex::sort_some(TurnBudget& budget) {
  constexpr WorkUnits kMoveCost = 500;
  for (Level& l : levels_)
    for (; l.ahead; budget.pay(kMoveCost)) {
      if (!budget.has_room()) return;
      const Range r = l.ahead->order.front();
      l.ahead->order.pop_front();
      l.ahead->all.erase(r.first, r.end);
      l.returned.insert(r.first, r.end);
      if (l.ahead->all.empty()) l.ahead.reset();
    }
  is_sorting_ = false;
}

void ReadyIndex::put_behind(unsigned level, Position p, Position next) {
  auto& behind = make_level(level).behind;
  if (!behind) behind = std::make_unique<RequeuedLine>();
  behind->push(p, next);
  added(level, 1);
}

ReadyIndex::Head ReadyIndex::head_of(unsigned level) const {
  const Level& l = at_level(level);
  if (l.ahead) {
    const Range r = l.ahead->order.front();
    return {level, r.first, r.end, true};
  }
  if (!l.behind) return head_in_place(level);
  const auto& [range, before] = l.behind->entries().front();
  if (!l.fresh.empty() || !l.returned.empty()) {
    const Head earlier = head_in_place(level);
    if (earlier.first < before) return {level, earlier.first, std::min(earlier.end, before), earlier.returned};
  }
  return {level, range.first, range.end, true, true};
}

ReadyIndex::Head ReadyIndex::head_in_place(unsigned level) const {
  const Level& l = at_level(level);
  if (l.returned.empty()) {
    const Range f = present(l.fresh.front());
    return {level, f.first, f.end, false};
  }
  const Range r = l.returned.front();
  if (l.fresh.empty() || r.first < l.fresh.front().first) return {level, r.first, r.end, true};
  const Range f = present(l.fresh.front());
  return {level, f.first, std::min(f.end, r.first), false};
}

Range ReadyIndex::present(Range r) const {
  while (r.first < r.end) {
    const Range hole = holes_ ? holes_->next_from(r.first) : Range{};
    if (hole.end == 0 || hole.first >= r.end) return r;
    if (hole.first > r.first) return {r.first, hole.first};
    r.first = hole.end;
  }
  return {};
}

ReadyIndex::Head ReadyIndex::nth(std::uint64_t n) const {
  unsigned level = levels() - 1;
  for (; level_empty(level) || n > at_level(level).count; --level)
    if (!level_empty(level)) n -= at_level(level).count;
  const Level& l = at_level(level);
  Head out{level, 0, 0, false};
  const auto reached = [&](Range r, bool returned) {
    const std::uint64_t size = r.end - r.first;
    if (n > size) return n -= size, false;
    out = {level, r.first + n - 1, r.end, returned};
    return true;
  };
  if (l.ahead)
    for (std::uint64_t id = l.ahead->order.front_id(); id < l.ahead->order.end_id(); ++id)
      if (reached(l.ahead->order.at(id), true)) return out;
  std::uint64_t id = 0;
  std::size_t requeued = 0;
  for (Position at = 0;;) {
    const Range back = l.returned.next_from(at);
    Range fresh = id < l.fresh.size() ? l.fresh.at(id) : Range{};
    fresh.first = std::max(fresh.first, at);
    if (holes_ && fresh.end != 0) {
      fresh = present(fresh);
      if (fresh.end == 0) {
        ++id;
        continue;
      }
    }
    const bool returned = back.end != 0 && (fresh.end == 0 || back.first < fresh.first);
    if (!returned && back.end != 0) fresh.end = std::min(fresh.end, back.first);
    Range next = returned ? back : fresh;
    for (; l.behind && requeued < l.behind->entries().size(); ++requeued) {
      const auto& [range, before] = l.behind->entries()[requeued];
      if (next.end != 0 && next.first < before) {
        next.end = std::min(next.end, before);
        break;
      }
      if (reached(range, true)) return {level, out.first, out.end, true, true};
    }
    if (reached(next, returned)) return out;
    at = next.end;
    if (id < l.fresh.size() && at >= l.fresh.at(id).end) ++id;
  }
}

ReadyIndex::Skipped ReadyIndex::skip_fresh(unsigned level, std::uint64_t n) const {
  Skipped out{0, n};
  if (level_empty(level)) return out;
  const auto& fresh = at_level(level).fresh;
  for (std::uint64_t id = 0; id < fresh.size() && out.missing != 0; ++id) {
    const Range r = fresh.at(id);
    out.end = std::min(r.end, r.first + out.missing);
    out.missing -= out.end - r.first;
  }
  return out;
}

void ReadyIndex::consume(const Head& head, std::uint64_t n) {
  Level& l = at_level(head.level);
  if (order_ == Order::weighted && (!head.returned || head.behind))
    turn_ = static_cast<std::uint8_t>((turn_ + n) % (kHighTurnsPerRound + 1));
  if (head.behind) {
    l.behind->erase({head.first, head.first + n});
    if (l.behind->entries().empty()) l.behind.reset();
  } else if (!head.returned) {
    Range& f = l.fresh.front();
    f.first += n;
    if (f.first == f.end) l.fresh.pop_front();
    if (holes_) skip_holes(head.level);
  } else if (l.ahead) {
    Range& r = l.ahead->order.front();
    r.first += n;
    if (r.first == r.end) l.ahead->order.pop_front();
    l.ahead->all.erase(head.first, head.first + n);
    if (l.ahead->all.empty()) l.ahead.reset();
  } else {
    l.returned.pop_front(n);
  }
  removed(head.level, n);
}

void ReadyIndex::removed(unsigned level, std::uint64_t n) {
  at_level(level).count -= n;
  count_ -= n;
  if (at_level(level).count == 0) mask_[level / 64] &= ~(std::uint64_t{1} << (level % 64));
}

void ReadyIndex::skip_holes(unsigned level) {
  auto& fresh = at_level(level).fresh;
  while (!fresh.empty()) {
    Range& front = fresh.front();
    const Range there = present(front);
    const Position begin = there.end == 0 ? front.end : there.first;
    if (begin == front.first) return;
    holes_->erase(front.first, begin);
    if (holes_->empty()) holes_.reset();
    front.first = begin;
    if (front.first < front.end) return;
    fresh.pop_front();
  }
}

/// Ranges that consist of holes would pile up behind a message that stays at the head.
void ReadyIndex::drop_empty_ranges(Level& level) {
  constexpr std::uint64_t kSpareRanges = 1024;
  constexpr unsigned kRangesPerCall = 16;
  if (!level.fresh.is_sweeping() && level.fresh.size() <= 2 * level.count + kSpareRanges) return;
  level.fresh.sweep(kRangesPerCall, [this](const Range& r) {
    if (present(r).end != 0) return true;
    holes_->erase(r.first, r.end);
    return false;
  });
  if (holes_->empty()) holes_.reset();
}

std::optional<ReadyIndex::Head> ReadyIndex::next_from(Position from) const {
  std::optional<Head> best;
  const auto offer = [&](unsigned level, Range r, bool returned, bool behind = false) {
    if (r.end != 0 && (!best || r.first < best->first))
      best = Head{level, r.first, r.end, returned, behind};
  };
  for (unsigned level = 0; level < levels(); ++level) {
    if (level_empty(level)) continue;
    const Level& l = at_level(level);
    offer(level, l.returned.next_from(from), true);
    if (l.behind) offer(level, l.behind->positions().next_from(from), true, true);
    if (l.ahead) offer(level, l.ahead->all.next_from(from), true);
    std::uint64_t lo = 0, hi = l.fresh.size();
    while (lo < hi) {  // the first range that ends above `from`
      const std::uint64_t mid = lo + (hi - lo) / 2;
      if (l.fresh.at(mid).end <= from)
        lo = mid + 1;
      else
        hi = mid;
    }
    Range fresh;
    for (; lo < l.fresh.size() && fresh.end == 0; ++lo)
      fresh = present({std::max(from, l.fresh.at(lo).first), l.fresh.at(lo).end});
    offer(level, fresh, false);
  }
  return best;
}

ReadyIndex::Head ReadyIndex::locate(Position p, unsigned level) const {
  const unsigned front = order_ == Order::strict ? kStrictLevels - 1 : level;
  // A message stays in the front level if it was returned there.
  for (const unsigned one : {front, level}) {
    if (level_empty(one)) continue;
    const Level& l = at_level(one);
    if (l.returned.contains(p)) return {one, p, p + 1, true};
    if (l.behind && l.behind->positions().contains(p)) return {one, p, p + 1, true, true};
  }
  WARREN_ASSERT(!level_empty(level) && !(holes_ && holes_->contains(p)));
  return {level, p, p + 1, false};
}

Position ReadyIndex::end_of(unsigned level) const {
  if (level_empty(level)) return 0;
  const Level& l = at_level(level);
  return std::max(l.fresh.empty() ? 0 : l.fresh.back().end, l.returned.last_below(~Position{0}) + 1);
}

void ReadyIndex::take(const Head& at) {
  Level& l = at_level(at.level);
  const Position p = at.first;
  if (!at.returned) {
    if (l.fresh.front().first == p) return consume(at, 1);
    if (!holes_) holes_ = std::make_unique<IntervalSet>();
    holes_->insert(p, p + 1);
    drop_empty_ranges(l);
    return removed(at.level, 1);
  }
  if (at.behind || (l.ahead && l.ahead->order.front().first == p)) return consume(at, 1);
  if (l.returned.contains(p)) {
    l.returned.erase(p, p + 1);
    return removed(at.level, 1);
  }
  IntervalSet one;
  one.insert(p, p + 1);
  take_returned(one);
}

void ReadyIndex::take_returned(const IntervalSet& positions) {
  for (unsigned level = 0; level < levels(); ++level) {
    if (level_empty(level)) continue;
    Level& l = at_level(level);
    const auto erase_from = [&](IntervalSet& set) {
      const std::uint64_t before = set.count();
      positions.each([&set](const Range& r) { set.erase(r.first, r.end); });
      removed(level, before - set.count());
      return set.count() != before;
    };
    erase_from(l.returned);
    if (!l.ahead || !erase_from(l.ahead->all)) continue;
    ChunkRing<Range, 3> kept;
    for (auto& order = l.ahead->order; !order.empty(); order.pop_front())
      l.ahead->all.each(order.front().first, order.front().end, [&kept](const Range& r) { kept.push_back(r); });
    l.ahead->order = std::move(kept);
    if (l.ahead->all.empty()) l.ahead.reset();
  }
}

void ReadyIndex::insert_level(unsigned level) {
  levels_.emplace(levels_.begin() + static_cast<std::ptrdiff_t>(slot_of(level)));
  present_ |= 1U << level;
}

void ReadyIndex::shrink() {
  for (Level& level : levels_) level.fresh.shrink();
  if (order_ != Order::strict || !empty()) return;
  free_memory(levels_);
  present_ = 0;
}

void ReadyIndex::dispose(Remains& remains) {
  if (holes_) holes_->dispose(remains);
  for (Level& l : levels_) {
    l.fresh.clear();
    l.returned.dispose(remains);
    if (l.ahead) l.ahead->all.dispose(remains);
    if (l.behind) l.behind->dispose(remains);
    l.ahead.reset();
    l.behind.reset();
    l.count = 0;
  }
  mask_.fill(0);
  count_ = 0;
  holes_.reset();
}

std::size_t ReadyIndex::memory_bytes() const {
  std::size_t bytes = levels_.capacity() * sizeof(Level) +
                      (holes_ ? sizeof *holes_ + holes_->range_count() * 64 : 0);
  for (const Level& l : levels_)
    bytes +=
        l.fresh.memory_bytes() + l.returned.range_count() * 64 + (l.behind ? l.behind->memory_bytes() : 0) +
        (l.ahead ? sizeof(Ahead) + l.ahead->order.memory_bytes() + l.ahead->all.range_count() * 64
                 : 0);
  return bytes;
}

void ReadyIndex::check_invariants() const {
  IntervalSet seen;
  std::uint64_t total = 0;
  for (unsigned level = 0; level < levels(); ++level) {
    WARREN_ASSERT(has_level(level) || level_empty(level));
    if (!has_level(level)) continue;
    const Level& l = at_level(level);
    Position last_end = 0;
    std::uint64_t n = 0;
    for (std::uint64_t id = 0; id < l.fresh.size(); ++id) {
      const Range r = l.fresh.at(id);
      WARREN_ASSERT(r.first < r.end && (n == 0 || r.first > last_end));
      last_end = r.end;
      each_present(r, [&](const Range& piece) { n += piece.end - piece.first; });
    }
    if (!l.fresh.empty()) WARREN_ASSERT(present(l.fresh.front()).first == l.fresh.front().first);
    if (l.ahead) {
      std::uint64_t in_order = 0;
      for (std::uint64_t id = l.ahead->order.front_id(); id < l.ahead->order.end_id(); ++id) {
        const Range r = l.ahead->order.at(id);
        l.ahead->all.each(r.first, r.end,
                          [&](const Range& piece) { in_order += piece.end - piece.first; });
      }
      WARREN_ASSERT(in_order == l.ahead->all.count() && in_order != 0);
      n += in_order;
    }
    n += l.returned.count() + (l.behind ? l.behind->positions().count() : 0);
    WARREN_ASSERT(n == l.count);
    WARREN_ASSERT((n != 0) == ((mask_[level / 64] >> (level % 64)) & 1));
    total += n;
  }
  WARREN_ASSERT(total == count_);
  each([&](unsigned, const Range& r, bool) {
    seen.each(r.first, r.end, [](const Range&) { WARREN_ASSERT(false); });
    seen.insert(r.first, r.end);
  });
}

}  // namespace warren::broker
