#pragma once
// Which bodies of a queue are in memory. Beyond a budget logged runs give up their blocks, others go
// into pages first; both are read back before the dispatcher needs them. Owned by a queue's Ledger.

#include "base/lazy_container.h"
#include "base/split_bytes.h"
#include "node/queues/queue/options.h"
#include "node/queues/queue/run_table.h"

#include <array>
#include <boost/container/deque.hpp>

#include <cstdint>
#include <vector>

namespace warren::broker {

/// From the boundary on, runs are dropped from memory as soon as they are durable; below it they
/// stay, or are being read. Reading ahead moves the boundary up, running full sets it to the end.
/// Runs that are not logged go into pages, but only while the shard is over its budget: their bytes
/// would otherwise never see a disc.
/// Invariants: 1. resident_bytes() adds up the bytes of the runs with a block; 2. a run is in
/// reading_ or writing_ if and only if its bit says so; 3. what is neither durable nor in a page is
/// never dropped; 4. a page is released once, when its run is dead, logged or forgotten.
class Pager final : public BodyHolder {
 public:
  /// `log` and `pages` may be null: nothing is logged, nothing leaves memory unlogged.
  Pager(RunTable& runs, QueueLog* log, QueuePages* pages, metadata::QueueUid queue,
        const QueueOptions& options, MemoryBudget& budget)
      : BodyHolder(budget),
        runs_(runs),
        log_(log),
        pages_(pages),
        queue_(queue),
        options_(&options) {}

  /// The log, bounds and memory of whoever serves the queue from now on. Reads of the former one are not answered.
  void change_owner(QueueLog* log, const QueueOptions& options, MemoryBudget& budget);
  /// For runs that are not logged, from now on. They are the same as long as the node runs.
  void use_pages(QueuePages* pages) { pages_ = pages; }

  /// A run with a block was added at the end.
  void added(std::uint64_t run_id);
  /// `n` messages of a run went; the run is dead afterwards when `last`.
  void removed(Run& run, std::uint64_t n, bool last);
  /// They were not, after all.
  void revived(const Run& run, std::uint64_t n) {
    if (run.block) resident_messages_ += n;
  }
  /// The bytes that a queue keeps in memory while all queues together are over their budget.
  enum class Keep : std::uint8_t { floor, nothing };
  /// The log is durable up to here; `reader` = run of the next fresh message. Keep::nothing follows start_cold().
  void trim(LogIndex durable, std::uint64_t reader, Keep what = Keep::floor);
  /// Nobody serves the queue: gives up a bounded number of bodies. False when none are left.
  bool cool_down();
  /// The run was read out of turn; the next trim looks at it again.
  void looked_at(std::uint64_t run_id) { trimmed_ = std::min(trimmed_, run_id); }
  /// Gives up the run's body, if it can be read again.
  void cool(Run& run, LogIndex durable) {
    if (can_leave(run, durable)) evict(run);
  }
  /// The queue has had a turn with the bodies that were read.
  void end_turn();
  /// Asks for one run as soon as the budget has room for it. Requires: it has no block.
  void request(std::uint64_t run_id);
  /// Asks for the runs behind what is here, as far as the bounds allow.
  void read_ahead();
  /// Puts a block that was read in its run: true when a run was waiting for it.
  bool arrived(LogIndex index, SplitBytes record, bool* damaged);
  bool page_arrived(PageId page, BlockRef block, bool* damaged);
  /// The oldest write that was not answered ended; without success its run stays in memory.
  void page_written(PageId page, bool success);
  /// A run that is not logged had better be one piece of memory: it may have to leave.
  bool wants_whole_runs() const { return pages_ != nullptr && budget_->over(); }
  /// Whether anybody reads this queue: without, only the floor stays in memory.
  void set_active(bool active) {
    if (active_ && !active && resident_bytes_ > options_->resident_bytes_min) start_cold();
    active_ = active;
  }
  /// Nothing of what is in the table has to stay in memory.
  void start_cold() {
    if (runs_.empty()) return;
    boundary_ = trimmed_ = paged_out_ = runs_.front_id();
    if (resident_bytes_ == 0) trimmed_ = runs_.end_id();  // nothing to look for
  }

  /// Where it stands in the runs, for RunTable::tidy.
  std::array<std::uint64_t*, 7> marks() {
    return {&boundary_,     &trimmed_,    &behind_,      &paged_out_,
            &paged_behind_, &sweep_.next, &sweep_.reader};
  }
  std::size_t resident_bytes() const { return resident_bytes_; }
  std::uint64_t resident_messages() const { return resident_messages_; }
  void rest() {
    writing_.rest();
    if (resident_bytes_ == 0) sweep_.loaded.clear();
  }
  void check_invariants() const;

 private:
  friend class BacklogLogger;

  static constexpr std::uint64_t kNone = ~std::uint64_t{0};
  static constexpr std::uint64_t kCoolRuns = 16384;  ///< looked at in one call

  bool full() const {
    return resident_bytes_ > options_->resident_bytes_max ||
           (resident_bytes_ > options_->resident_bytes_min && (!active_ || budget_->over()));
  }
  void give_up_bodies() override;
  void evict_idle();
  std::size_t waiting_read_bytes() override;
  void start_waiting_read() override;
  void count_in(const Run& run);
  void count_out(const Run& run);
  /// The run that begins at `first`, if it has a block.
  Run* resident_run(Position first);
  void keep(Run& run, BlockRef block);
  void evict(Run& run);
  /// The run has become readable from a page or from the log.
  void evict_unless_needed(std::uint64_t run_id);
  /// The run needs no page any more, nor one that is being written.
  void release_page(Run& run);
  static bool can_leave(const Run& run, LogIndex durable) {
    return run.paged != 0 || (run.index != 0 && run.index <= durable);
  }
  void page_out(std::uint64_t reader);
  bool page_one(std::uint64_t run_id);
  Run* take_reading(LogIndex index, bool paged);

  RunTable& runs_;
  QueueLog* log_;
  QueuePages* pages_;
  const metadata::QueueUid queue_;
  const QueueOptions* options_;
  bool active_{false};
  std::size_t resident_bytes_{0};
  std::uint64_t resident_messages_{0};
  std::uint64_t boundary_{kNone};  ///< first run that does not stay; kNone = all stay
  std::uint64_t trimmed_{0};       ///< below it, from the boundary on, nothing durable has a block
  std::uint64_t behind_{0};        ///< below it, runs already delivered gave up their blocks
  std::uint64_t paged_out_{0};     ///< below it, from the boundary on, all is in pages or on its way
  std::uint64_t paged_behind_{0};  ///< the same of what is delivered and below the boundary
  std::size_t paged_here_{0};      ///< runs in a page that have a block too
  struct Reading {
    LogIndex index;  ///< or a page
    bool paged;
    std::uint64_t run_id;  ///< then; a hint
    Position first;
    std::size_t bytes;
    bool started{false};  ///< else it waits for room in the budget
  };
  std::vector<Reading> reading_;  ///< asked of the log, not answered; few, answered mostly in order
  std::size_t reading_bytes_{0};
  struct Writing {
    PageId page;
    std::uint64_t run_id;  ///< then; a hint
    Position first;
    std::uint32_t bytes;
  };
  LazyContainer<boost::container::deque<Writing>> writing_;
  /// Lets give_up_bodies() find the bodies without a walk through the whole backlog.
  struct Sweep {
    std::uint64_t next{0};  ///< below it, only runs that were read back can leave
    LazyContainer<std::vector<Position>> loaded;  ///< those runs; some may have left already
    std::size_t unused_bytes{0};                  ///< read since the last turn
    LogIndex durable{0};                          ///< as of the last trim, like `reader`
    std::uint64_t reader{0};
  };
  Sweep sweep_;
};

}  // namespace warren::broker
