#pragma once
// Logs the transient messages that a queue has taken while it had one copy. Owned by the queue's
// QueueState.

#include <cstdint>
#include <deque>
#include <span>
#include <vector>

#include "node/queues/queue/dispatcher.h"
#include "node/queues/queue/served_queue.h"

namespace warren::broker {

/// Invariant: every run below `next_` is logged or dead.
class BacklogLogger {
 public:
  /// The logger waits while records of this size are not durable.
  static constexpr std::int64_t kUncommittedBytesMax = 4 << 20;

  /// Requires: the queue is served from the ledger of a copy.
  explicit BacklogLogger(Dispatcher& queue) : queue_(queue), ledger_(queue.state().ledger) {}

  /// Logs the next runs, or requests their pages. Leaves the allowance as it is if it has to wait.
  void log_some(BacklogAllowance& allowance);
  /// Logs a requested run at once, because its body might leave memory again before the next turn.
  void on_page_read();
  /// Lets the bodies of durable runs leave memory. Returns true if the logger has finished.
  bool on_durable();
  bool awaits_commit() const { return !uncommitted_.empty(); }

 private:
  struct Uncommitted {
    LogIndex index;
    Position first;
    std::int64_t cost;
  };

  /// Returns true if it has stopped at a run whose body is in a page.
  bool log_below(Position end, BacklogAllowance& allowance);
  /// Returns false if the run has to wait for a purge.
  bool log_run(std::uint64_t run_id, BacklogAllowance& allowance);
  void request_pages(BacklogAllowance& allowance);
  /// The end of the last of these messages that has been delivered; 0 if none has.
  Position delivered_end(const std::vector<Range>& live) const;

  Dispatcher& queue_;
  Ledger& ledger_;
  Position next_{0};
  Position requested_end_{0};  ///< of the last run whose page was requested
  std::uint64_t hint_{0};      ///< the run at `next_`, or the one before
  std::deque<Uncommitted> uncommitted_;
  std::int64_t uncommitted_cost_{0};
};

}  // namespace warren::broker
