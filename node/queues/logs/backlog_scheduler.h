#pragma once
// Shares the event loop and the disc among the queues that log their transient backlogs for new
// copies (node/queues/queue/backlog). Owned by GroupMembers. Pure.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <utility>

#include "base/log.h"
#include "node/queues/queue/served_queue.h"

namespace warren::queue_logs {

/// The transient messages that a queue has taken while it had one copy, and has not logged since.
enum class UnloggedBacklog : std::uint8_t {
  none,
  movable,    ///< they are logged as soon as the queue gains a copy
  paused,     ///< a disc alarm delays that
  immovable,  ///< the node stops during a disc alarm
};

class BacklogScheduler {
 public:
  /// The reason why this node logs no backlog.
  enum class Obstacle : std::uint8_t { none, disc_alarm };
  struct Links {
    Logger& log;
    /// Returns null unless this node serves the queue.
    std::function<std::shared_ptr<broker::BacklogSource>(metadata::QueueUid)> queue;
    /// Whether a queue that this node serves has another copy, or is about to get one. An
    /// alteration may also require that its messages are logged.
    std::function<bool(metadata::QueueUid)> is_shared;
    std::function<bool()> is_stopping;
    std::function<Obstacle()> obstacle;
    std::function<void(metadata::QueueUid)> on_finished;
    std::function<void()> want_turn;
  };
  explicit BacklogScheduler(Links links) : links_(std::move(links)) {}

  /// Call when a queue may have gained a copy.
  void look_at(metadata::QueueUid uid);
  /// Logs one slice. `bytes_in_flight` are the uncommitted bytes of all queues that this node
  /// leads. While they are many, only one slice is logged for each tick.
  void turn(std::uint64_t bytes_in_flight);
  void tick();

  UnloggedBacklog state_of(metadata::QueueUid uid) const;
  bool is_logging() const { return !queues_.empty() && links_.obstacle() == Obstacle::none; }
  /// The messages that are due to be logged and that a stop would lose, if `obstacle` is the
  /// present one; else 0. The number lags behind by one visit of each queue.
  std::uint64_t unwritten_messages(Obstacle obstacle) const;

 private:
  /// Returns the queue if another copy needs its backlog.
  std::shared_ptr<broker::BacklogSource> due_queue(metadata::QueueUid uid) const;
  bool awaits_commit(metadata::QueueUid uid) const;
  void report(Obstacle now);

  Links links_;
  std::map<metadata::QueueUid, std::uint64_t> queues_;  ///< with their unwritten messages
  std::uint64_t unwritten_{0};                          ///< the sum of those
  std::set<metadata::QueueUid> committing_;  ///< are logged, but their last records are in flight
  metadata::QueueUid visited_{0};
  bool has_ticked_{false};
  Obstacle reported_{Obstacle::none};
};

}  // namespace warren::queue_logs
