#pragma once
// Which messages wait, and in which order they go. Owned by a queue's Dispatcher.

#include "node/queues/queue/chunk_ring.h"
#include "node/queues/queue/delivery/range_line.h"
#include "node/queues/queue/delivery/requeued_line.h"
#include "node/queues/queue/interval_set.h"

#include <array>
#include <bit>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

namespace warren::broker {

/// Ready positions by priority level: the highest level first, inside a level by position.
/// Fresh positions arrive in ascending order and are kept as ranges; returned ones (delivered
/// before) go back to their place, or, with `returns_first`, ahead of all others in the order of
/// their return. A `weighted` index has two levels, and the lower one gets every third turn. A
/// `strict` one has at most 32, which take memory only while they are used, and returned positions
/// go ahead of all levels.
/// Invariants: 1. no position is in twice; 2. fresh ranges of a level ascend and never touch;
/// 3. count() is the number of positions; 4. bit l of the mask is set when level l holds any;
/// 5. what was taken out of the middle of a fresh range is a hole, and no level begins with one.
class ReadyIndex {
 public:
  /// A stretch of positions at the head of a level, all fresh or all returned.
  struct Head {
    unsigned level{0};
    Position first{0};
    Position end{0};
    bool returned{false};
    bool behind{false};  ///< returned with put_behind()
  };

  enum class Order : std::uint8_t { plain, weighted, strict };

  ReadyIndex(unsigned levels, bool returns_first, Order order = Order::plain)
      : levels_(order == Order::strict ? 0 : levels), returns_first_(returns_first), order_(order) {}

  bool empty() const { return count_ == 0; }
  std::uint64_t count() const { return count_; }
  unsigned levels() const { return order_ == Order::strict ? kStrictLevels : static_cast<unsigned>(levels_.size()); }
  bool level_empty(unsigned level) const { return ((mask_[level / 64] >> (level % 64)) & 1) == 0; }

  /// Without `returns_first`, the positions that are ahead go back to their place in their level.
  /// That takes calls of sort_some() while is_sorting().
  void set_returns_first(bool returns_first);
  bool is_sorting() const { return is_sorting_; }
  void sort_some(TurnBudget& budget);
  /// Adds [first, end) behind everything. Requires: above all fresh positions of the level.
  void push(unsigned level, Position first, Position end) {
    Level& l = make_level(level);
    if (!l.fresh.empty() && l.fresh.back().end == first) {
      l.fresh.back().end = end;
    } else {
      l.fresh.push_back({first, end});
    }
    added(level, end - first);
  }
  /// Gives a position back that was taken before.
  void put_back(unsigned level, Position p);
  /// The same for a stretch. Requires: none of it is in.
  void put_back(unsigned level, Range r);
  /// Orders the positions that are ahead by their arrival instead of their return. Returns the number of their ranges.
  std::size_t restore_order_of_returned();
  /// Gives a position back behind all others of its level. `next` is the position of the next new message.
  void put_behind(unsigned level, Position p, Position next);
  /// Adds a stretch in its place that another leader or process may have delivered.
  void recover(unsigned level, Range r) {
    make_level(level).returned.insert(r.first, r.end);
    added(level, r.end - r.first);
  }

  /// The head of the queue. Requires: !empty().
  Head head() const {
    return order_ == Order::weighted && !level_empty(0) && !level_empty(1) ? weighted_head() : head_of(top_level());
  }
  /// The head of one level. Requires: !level_empty(level).
  Head head_of(unsigned level) const;
  /// The n-th position (from 1) level by level from the highest, as a head that begins there. Takes at most n steps.
  /// Requires: n <= count().
  Head nth(std::uint64_t n) const;
  struct Skipped {
    Position end{0};           ///< behind the last position that was counted
    std::uint64_t missing{0};  ///< the level has so many fewer than were asked for
  };
  /// Counts the first `n` fresh positions of a level, with their holes.
  Skipped skip_fresh(unsigned level, std::uint64_t n) const;
  /// Takes the first `n` positions of a head just given. Requires: n <= head.end - head.first.
  void consume(const Head& head, std::uint64_t n);
  /// The first position at or behind `from`, whatever its level, as a head that begins there.
  std::optional<Head> next_from(Position from) const;
  /// The head that consists of `p` alone, whose message has that level.
  /// Requires: it is in, returns do not go first, and !is_sorting().
  Head locate(Position p, unsigned level) const;
  /// A position above all that wait in their place in the level; 0 if there are none.
  Position end_of(unsigned level) const;
  /// Takes that position out, wherever it waits. Requires: next_from(p) begins with it.
  void take(const Head& at);
  /// Takes many positions out in one pass. Requires: they were returned, but not with put_behind().
  void take_returned(const IntervalSet& positions);

  /// Calls `f(level, Range, returned)` for every stretch, level by level from the highest.
  template <class F>
  void each(F&& f) const {
    for (unsigned level = levels(); level-- > 0;) {
      if (level_empty(level)) continue;
      const Level& l = at_level(level);
      if (l.ahead) l.ahead->all.each([&](const Range& r) { f(level, r, true); });
      l.returned.each([&](const Range& r) { f(level, r, true); });
      if (l.behind) l.behind->positions().each([&](const Range& r) { f(level, r, true); });
      for (std::uint64_t id = 0; id < l.fresh.size(); ++id)
        each_present(l.fresh.at(id), [&](const Range& r) { f(level, r, false); });
    }
  }
  /// Calls `f(Range)` for what is ready of [first, end), in no order.
  template <class F>
  void each_in(Position first, Position end, F&& f) const;

  void dispose(Remains& remains);
  void shrink();
  std::size_t memory_bytes() const;
  /// Aborts when an invariant does not hold.
  void check_invariants() const;

 private:
  /// The first piece of a fresh range that is no hole; empty when it is nothing else.
  Range present(Range r) const;
  template <class F>
  void each_present(Range r, F&& f) const {
    for (Range piece = present(r); piece.end != 0; piece = present({piece.end, r.end})) f(piece);
  }
  Head weighted_head() const;
  /// The first of the fresh positions and of those that were returned to their place. Requires: there is one.
  Head head_in_place(unsigned level) const;
  void skip_holes(unsigned level);
  void removed(unsigned level, std::uint64_t n);

  struct Ahead {
    ChunkRing<Range, 3> order;  ///< as they came back
    IntervalSet all;            ///< the same
  };
  struct Level {
    RangeLine fresh;
    IntervalSet returned;          ///< in their place
    std::unique_ptr<Ahead> ahead;  ///< returned with returns_first; null: none
    std::unique_ptr<RequeuedLine> behind;  ///< null: none
    std::uint64_t count{0};
  };

  static constexpr unsigned kStrictLevels = 32;

  std::size_t slot_of(unsigned level) const {
    if (order_ != Order::strict) return level;
    return static_cast<std::size_t>(std::popcount(present_ & ((1U << level) - 1)));
  }
  bool has_level(unsigned level) const { return order_ != Order::strict || ((present_ >> level) & 1) != 0; }
  /// Requires: has_level(level).
  Level& at_level(unsigned level) { return levels_[slot_of(level)]; }
  const Level& at_level(unsigned level) const { return levels_[slot_of(level)]; }
  Level& make_level(unsigned level) {
    if (!has_level(level)) [[unlikely]] insert_level(level);
    return at_level(level);
  }
  void drop_empty_ranges(Level& level);
  void insert_level(unsigned level);
  unsigned top_level() const {
    for (unsigned w = 4; w-- > 0;)
      if (mask_[w] != 0) return w * 64 + 63 - static_cast<unsigned>(__builtin_clzll(mask_[w]));
    return 0;
  }
  void added(unsigned level, std::uint64_t n) {
    at_level(level).count += n;
    count_ += n;
    mask_[level / 64] |= std::uint64_t{1} << (level % 64);
  }

  std::vector<Level> levels_;
  std::array<std::uint64_t, 4> mask_{};
  std::uint64_t count_{0};
  std::unique_ptr<IntervalSet> holes_;  ///< in fresh ranges; null: none
  std::uint32_t present_{0};            ///< of a strict index: the levels that levels_ holds
  bool returns_first_;
  bool is_sorting_{false};
  Order order_;
  std::uint8_t turn_{0};  ///< fresh positions that have been consumed, modulo the turns of a round
};

template <class F>
void ReadyIndex::each_in(Position first, Position end, F&& f) const {
  const auto clip = [&](const Range& r) {
    const Range piece{std::max(first, r.first), std::min(end, r.end)};
    if (piece.first < piece.end) each_present(piece, f);
  };
  for (const Level& l : levels_) {
    if (l.count == 0) continue;
    l.returned.each(first, end, f);
    if (l.behind) l.behind->positions().each(first, end, f);
    if (l.ahead) l.ahead->all.each(first, end, f);
    std::uint64_t lo = 0, hi = l.fresh.size();
    while (lo < hi) {  // the first range that ends above `first`
      const std::uint64_t mid = lo + (hi - lo) / 2;
      if (l.fresh.at(mid).end <= first) lo = mid + 1; else hi = mid;
    }
    for (; lo < l.fresh.size() && l.fresh.at(lo).first < end; ++lo) clip(l.fresh.at(lo));
  }
}

}  // namespace warren::broker
