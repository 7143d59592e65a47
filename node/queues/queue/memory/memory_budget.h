#pragma once
// Bounds the bodies that the queues and streams of a node keep in memory, and the reads that bring
// bodies back from disc. Pure. Owner: the shard.

#include <array>
#include <boost/intrusive/list.hpp>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "base/clock.h"
#include "node/message/recent_bodies.h"

namespace warren::broker {

class MemoryBudget;

/// A queue or a stream that can drop bodies and read them again.
class BodyHolder {
 public:
  BodyHolder(const BodyHolder&) = delete;
  BodyHolder& operator=(const BodyHolder&) = delete;

  /// A spared holder keeps its bodies for up to two seconds. This is for a caller that asks again
  /// later, instead of getting a turn when its body arrives.
  void set_spared(bool is_spared);
  /// The budget forgets the holder and its reads.
  void leave_budget();

 protected:
  explicit BodyHolder(MemoryBudget& budget) : budget_(&budget) {}
  ~BodyHolder() { leave_budget(); }
  bool is_listed() const { return by_use_.is_linked(); }

  MemoryBudget* budget_;  ///< may change after leave_budget()

 private:
  friend class MemoryBudget;

  /// Drops bodies, except those that were read for a turn which has not come yet.
  virtual void give_up_bodies() = 0;
  /// The size of the oldest read that waits for room; 0 if there is none.
  virtual std::size_t waiting_read_bytes() = 0;
  /// Starts that read. The budget has counted it.
  virtual void start_waiting_read() = 0;

  boost::intrusive::list_member_hook<> by_use_, in_line_;
  std::size_t loading_bytes_{0};
  std::uint32_t loading_since_{0};  ///< in seconds, as is the next one
  std::uint32_t spared_until_{0};
};

/// Over the limit, each queue trims itself to its floor. Beyond nine eighths of the limit, the
/// holders that were used least recently give up their floors too. A body is *loading* from the
/// start of its read until its holder has had a turn with it. Loading bodies take at most a quarter
/// of the limit, or are a single body. A large read takes up to 1 MiB of small ones along.
class MemoryBudget {
 public:
  explicit MemoryBudget(std::size_t limit_bytes = std::size_t{64} << 20) : limit_(limit_bytes) {}

  void set_limit(std::size_t bytes) { limit_ = bytes; }
  void add(std::size_t bytes) { used_ += bytes; }
  void sub(std::size_t bytes) { used_ -= bytes; }
  std::size_t used() const { return used_; }
  bool over() const { return used_ > limit_; }
  /// Large messages that queues have read back from their logs.
  RecentBodies& recent() { return recent_; }

  /// Hears of a fault in a queue that was asked to give up its bodies.
  std::function<void(std::uint64_t queue, const std::string& cause)> on_fault;

  // ---- holders
  /// Makes the holder the last one to give up its bodies.
  void note_use(BodyHolder& holder);
  /// The holder has no bodies left.
  void note_empty(BodyHolder& holder);

  // ---- reads
  /// Returns true if the read may start, and counts it. Otherwise the holder waits in line.
  bool admit_read(BodyHolder& holder, std::size_t bytes);
  /// Whether a holder that has `held` bytes may read bodies that nobody waits for yet.
  bool may_read_ahead(std::size_t held, std::size_t bytes) const;
  void begin_loading(BodyHolder& holder, std::size_t bytes);
  void end_loading(BodyHolder& holder, std::size_t bytes);
  std::size_t loading_bytes() const;
  /// Starts the waiting reads that fit, one of each holder in turn.
  void start_reads();

  /// Makes a bounded number of holders give up their bodies, and starts waiting reads.
  /// Requires: no queue is in the middle of a call.
  void relieve();
  /// Whether holders have given up bodies since the previous call.
  bool take_relieved() { return std::exchange(has_relieved_, false); }
  /// Reads that have taken several seconds stop counting, so that they cannot block all others.
  void set_time(Millis steady_ms);

 private:
  friend class BodyHolder;

  template <boost::intrusive::list_member_hook<> BodyHolder::*kHook>
  using Holders = boost::intrusive::list<
      BodyHolder,
      boost::intrusive::member_hook<BodyHolder, boost::intrusive::list_member_hook<>, kHook>>;
  static constexpr std::uint32_t kLoadingSeconds = 4;

  bool has_room_to_load(std::size_t bytes) const;
  /// Takes the holder's loading bytes out of the sums, and returns those that still counted.
  std::size_t take_loading(BodyHolder& holder);

  std::size_t limit_;
  std::size_t used_{0};
  RecentBodies recent_;
  Holders<&BodyHolder::by_use_> by_use_;  ///< the least recently used first
  Holders<&BodyHolder::in_line_> line_;
  std::array<std::size_t, kLoadingSeconds> loading_{};  ///< by BodyHolder::loading_since_
  std::uint32_t second_{0};
  bool has_relieved_{false};
};

}  // namespace warren::broker
