#pragma once
// A time series of counters, stored as differences. A step without changes costs no memory, and a
// step with traffic costs a few bytes. Pure.

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

namespace warren::server {

/// The time since 1970 in steps of the series, so that the samples of all nodes line up.
using Tick = std::int64_t;

/// Values of several counters at even steps.
/// Invariants: 1. `first_` are the values at `first_tick_`, `last_` those at the newest record;
///             2. a record holds what changed since the one before it.
class Series {
 public:
  explicit Series(std::size_t columns) : first_(columns), last_(columns) {}

  /// Requires: one value for each column. A tick that is not later than the last one counts as the
  /// next tick.
  void add(Tick tick, std::span<const std::int64_t> values);
  /// Drops the history before `tick`.
  void drop_before(Tick tick);
  /// The values of one column at `count` ticks up to `last`, `step` apart, the newest first. Before
  /// the first sample they are `before`.
  std::vector<std::int64_t> read(std::size_t column, Tick last, Tick step, std::size_t count,
                                 std::int64_t before = 0) const;
  std::size_t memory_bytes() const;
  bool empty() const { return first_tick_ == 0; }
  Tick last_tick() const { return last_tick_; }
  /// Whether the newest values are these.
  bool ends_with(const std::vector<std::int64_t>& values) const { return last_ == values; }
  /// Whether the series holds a single set of values, with no changes.
  bool still() const { return begin_ == records_.size(); }

 private:
  struct Record {
    Tick tick;
    std::uint64_t changed;  ///< a bit per column
  };
  /// Reads the header of the record at `at`, and advances `at` past it.
  Record head(std::size_t& at, Tick before) const;
  std::int64_t difference(std::size_t& at) const;
  std::uint64_t take(std::size_t& at) const;

  std::vector<std::int64_t> first_, last_;
  Tick first_tick_{0}, last_tick_{0};
  std::string records_;
  std::size_t begin_{0};  ///< the bytes of `records_` before this offset are dropped
};

}  // namespace warren::server
