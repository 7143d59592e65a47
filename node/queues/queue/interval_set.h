#pragma once
// Sets of positions as disjoint ranges: a million neighbours cost as much as one.

#include "base/lazy_container.h"
#include "node/queues/queue/disposal/remains.h"
#include "node/queues/queue/queue_api.h"

#include <algorithm>
#include <map>

namespace warren::broker {

/// Positions [first, end).
struct Range {
  Position first{0};
  Position end{0};
  bool operator==(const Range&) const = default;
};

/// An ordered set of positions. Ranges never touch: neighbours are merged.
class IntervalSet {
 public:
  bool empty() const { return ranges_.empty(); }
  std::uint64_t count() const { return count_; }
  std::size_t range_count() const { return ranges_.size(); }
  Range front() const { return {ranges_.begin()->first, ranges_.begin()->second}; }
  void clear() {
    ranges_.clear();
    count_ = 0;
  }
  void dispose(Remains& remains) {
    remains.take(ranges_);
    count_ = 0;
  }
  bool contains(Position p) const {
    const auto& ranges = *ranges_;
    auto it = ranges.upper_bound(p);
    return it != ranges.begin() && p < std::prev(it)->second;
  }

  /// Adds [first, end). Requires: none of it is there yet.
  void insert(Position first, Position end) {
    if (first >= end) return;
    auto& ranges = ranges_.own();
    count_ += end - first;
    auto next = ranges.lower_bound(first);
    if (next != ranges.begin()) {
      auto prev = std::prev(next);
      if (prev->second == first) {
        prev->second = end;
        if (next != ranges.end() && next->first == end) {
          prev->second = next->second;
          ranges.erase(next);
        }
        return;
      }
    }
    if (next != ranges.end() && next->first == end) {
      const Position tail = next->second;
      auto hint = ranges.erase(next);
      ranges.emplace_hint(hint, first, tail);
      return;
    }
    ranges.emplace_hint(next, first, end);
  }

  /// Takes away what is there of [first, end) and tells `gone(Range)` each piece, ascending.
  template <class Gone>
  void erase(Position first, Position end, Gone&& gone) {
    if (ranges_.empty()) return;
    auto& ranges = ranges_.own();
    auto it = ranges.upper_bound(first);
    if (it != ranges.begin()) --it;
    while (it != ranges.end() && it->first < end) {
      const Range piece{std::max(first, it->first), std::min(end, it->second)};
      if (piece.first >= piece.end) {
        ++it;
        continue;
      }
      const Range whole{it->first, it->second};
      it = ranges.erase(it);
      if (piece.end < whole.end) it = ranges.emplace_hint(it, piece.end, whole.end);
      if (whole.first < piece.first) ranges.emplace_hint(it, whole.first, piece.first);
      count_ -= piece.end - piece.first;
      gone(piece);
    }
  }
  void erase(Position first, Position end) {
    erase(first, end, [](const Range&) {});
  }
  /// Takes the first `n` positions of the first range. Requires: it has as many.
  void pop_front(std::uint64_t n) {
    auto& ranges = ranges_.own();
    auto it = ranges.begin();
    const Range whole{it->first, it->second};
    auto next = ranges.erase(it);
    if (whole.first + n < whole.end) ranges.emplace_hint(next, whole.first + n, whole.end);
    count_ -= n;
  }

  /// The first piece at or behind `from`; empty when there is none.
  Range next_from(Position from) const {
    const auto& ranges = *ranges_;
    auto it = ranges.upper_bound(from);
    if (it != ranges.begin() && from < std::prev(it)->second) return {from, std::prev(it)->second};
    return it == ranges.end() ? Range{} : Range{it->first, it->second};
  }

  /// The highest position below `end`; 0 when there is none.
  Position last_below(Position end) const {
    const auto& ranges = *ranges_;
    const auto it = ranges.lower_bound(end);
    return it == ranges.begin() ? 0 : std::min(end, std::prev(it)->second) - 1;
  }

  /// Calls `f(Range)` for every piece inside [first, end), ascending.
  template <class F>
  void each(Position first, Position end, F&& f) const {
    const auto& ranges = *ranges_;
    auto it = ranges.upper_bound(first);
    if (it != ranges.begin()) --it;
    for (; it != ranges.end() && it->first < end; ++it) {
      const Range piece{std::max(first, it->first), std::min(end, it->second)};
      if (piece.first < piece.end) f(piece);
    }
  }
  template <class F>
  void each(F&& f) const {
    for (const auto& [first, end] : *ranges_) f(Range{first, end});
  }
  /// Calls `f(Range)` for the last `most` ranges, descending.
  template <class F>
  void each_from_last(std::size_t most, F&& f) const {
    for (auto at = (*ranges_).rbegin(); at != (*ranges_).rend() && most > 0; ++at, --most) f(Range{at->first, at->second});
  }

 private:
  LazyContainer<std::map<Position, Position>> ranges_;  // most sets of most queues are empty
  std::uint64_t count_{0};
};

}  // namespace warren::broker
