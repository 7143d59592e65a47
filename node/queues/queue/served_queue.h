#pragma once
// The interface of a queue that this node serves, as used by the broker, the log, the pipes of
// other nodes and the tools. It hides whether the queue is a stream.

#include <functional>
#include <span>
#include <utility>
#include <vector>

#include "base/split_bytes.h"
#include "node/queues/queue/faults/haltable.h"
#include "node/queues/queue/queue_api.h"
#include "node/queues/queue/queue_settings.h"

namespace warren::broker {

/// The disc reads that reviews may still start.
struct ReviewReads {
  std::int64_t bytes{0};

  /// The last read may be larger than the rest.
  bool take(std::uint32_t size) {
    constexpr std::int64_t kCostOfRead = 8 << 10;
    if (bytes <= 0) return false;
    bytes -= kCostOfRead + size;
    return true;
  }
};

/// The work that queues may still spend on logging their backlogs in this turn. The last piece of
/// work may be larger than the rest.
struct BacklogAllowance {
  std::int64_t bytes{0};  ///< other work is converted to bytes
};

/// The calls with which a queue gives its transient messages to new copies. See backlog/README.md.
class BacklogSource {
 public:
  virtual ~BacklogSource() = default;
  /// Whether the queue holds messages that another leader would lack.
  virtual bool has_unlogged_backlog() const { return false; }
  /// The number of those messages. It is at least 1 until their last record is committed.
  virtual std::uint64_t unwritten_messages() const { return has_unlogged_backlog() ? 1 : 0; }
  /// Logs the next of those messages.
  virtual void log_backlog(BacklogAllowance&) {}
};

/// The calls that tell a queue of nodes that are out of touch. See grace/README.md.
class AbsenceListener {
 public:
  virtual ~AbsenceListener() = default;
  /// The session whose holders begin at `first` has ended, but its node may be alive. The sinks are
  /// not called again. The node's consumers keep their messages and their places for the grace.
  virtual void suspend_node(std::uint64_t member, HolderId first) = 0;
  /// Applies the holdings of a node that has reported late, or in a new session. A message that
  /// another client has by now stays with that client. Order: the returns come last.
  virtual void reclaim(std::uint64_t member, std::span<const Holding> holdings) = 0;
  /// Completes such a report. The messages that the node has not claimed never reached a client.
  virtual void resume_node(std::uint64_t member, const Subscribers& subscribers) = 0;
  /// The member's process has ended, so nothing is kept for it any longer.
  virtual void forget_node(std::uint64_t member) = 0;
};

/// Every method answers within the call, unless the answer depends on durability. After
/// on_deleted() or on_deposed(), every call does nothing but still answers. Owner: the queue's
/// thread.
class ServedQueue : public QueueEndpoint,
                    public AbsenceListener,
                    public BacklogSource,
                    public Haltable {
 public:
  virtual QueueError subscribe(ConsumerSpec spec, ConsumerSink& sink) = 0;
  void subscribe(ConsumerSpec spec, ConsumerSink& sink,
                 std::function<void(QueueError)> done) override {
    done(subscribe(std::move(spec), sink));
  }
  virtual void unsubscribe(HolderId holder) = 0;
  void unsubscribe(HolderId holder, std::function<void()> done) override {
    unsubscribe(holder);
    done();
  }
  /// Releases every holder in [first, end), for example when a node has gone with all its clients.
  virtual void release_range(HolderId first, HolderId end) = 0;
  void release(HolderId holder) override { release_range(holder, holder + 1); }

  virtual QueueDepth depth() const = 0;
  virtual QueueStats stats() const = 0;
  /// Returns up to `most` further consumers, and advances `cursor`, which begins as 0. Consumers
  /// may come and go between the calls.
  virtual std::vector<ConsumerInfo> consumers_after(std::uint64_t& cursor,
                                                    std::size_t most) const = 0;
  std::vector<ConsumerInfo> consumers() const {
    std::uint64_t cursor = 0;
    return consumers_after(cursor, SIZE_MAX);
  }
  /// Notes that the figures have been sampled. Returns true if QueueHost::figures_changed will
  /// report the next change; otherwise the caller must poll.
  virtual bool looked_at() { return false; }
  /// Shows the first ready message at or after `from`, in the order of arrival.
  virtual Peeked look(Position from, const std::function<void(const Delivery&)>& show) = 0;
  void ask_depth(std::function<void(Asked<QueueDepth>)> done) override {
    done({depth(), why_deposed()});
  }
  void ask_stats(std::function<void(Asked<QueueStats>)> done) override {
    done({stats(), why_deposed()});
  }
  void ask_consumers(std::function<void(Asked<std::vector<ConsumerInfo>>)> done) override {
    done({consumers(), why_deposed()});
  }

  // ---- called by the host
  /// Does the work of one turn of the event loop. See QueueHost.
  virtual void pump() = 0;
  virtual void on_timer() = 0;
  /// Everything the log was given up to `up_to` survives a crash.
  virtual void on_durable(LogIndex up_to) = 0;
  /// Answers QueueLog::read. Shape: `record` has the appended head and tail, split at any place.
  virtual void on_read(LogIndex index, SplitBytes record, Result<void> result) = 0;
  /// Whether the last pump used up this turn's share, so that the next pump must wait for another
  /// turn.
  virtual bool had_its_turn() const { return false; }
  /// Evicts bodies beyond the memory budget, even while the queue is idle.
  virtual void trim() = 0;
  /// Called periodically. A queue that has been idle since the previous call frees its spare
  /// capacity.
  virtual void shrink_if_idle() {}
  /// Called periodically. The queue checks its progress, and reads its oldest message if it does
  /// not know when that arrived.
  virtual void review(ReviewReads&) {}
  /// Logs which messages were never delivered, so that the next leader does not mark them as
  /// redelivered. The next delivery opens the window again.
  virtual void close_delivery_window() {}
  /// A queue for which dead letters have waited takes them again.
  virtual void retry_dead_letters() {}
  /// The policy changed.
  virtual void apply_settings(QueueSettings settings) = 0;
  /// Whether the queue should be deleted now: it is auto-delete and its last consumer has left, or
  /// it has been unused for longer than x-expires.
  virtual bool life_is_over() const { return false; }
  /// The queue is about to be deleted: refuses messages, consumers and gets from now on.
  virtual void close() = 0;
  /// The queue has been deleted. Cancels the consumers and answers pending requests; pending
  /// publishes are confirmed.
  virtual void on_deleted() = 0;
  /// After on_deleted(), frees a bounded part of the messages' memory, since channels may keep the
  /// queue object for a while. Returns false when nothing is left.
  virtual bool forget_some() { return false; }
  /// This member no longer leads the queue, or the queue has failed. Cancels the consumers, and
  /// answers pending and later requests as lost or home_down.
  virtual void on_deposed() = 0;

  // ---- for a new leader
  /// Whether the log says that this auto-delete queue has had a consumer.
  virtual bool remembers_consumer() const { return false; }
  /// Resumes where the former leader stopped, one bounded step at a time. Returns false if it must
  /// be called again. `holdings`, passed with the first call, are the deliveries that clients still
  /// hold, under their holder ids on this node, or have settled lately.
  virtual bool take_over(std::vector<Holding> holdings, NodeReports reports) = 0;
  bool take_over(std::vector<Holding> holdings = {}) { return take_over(std::move(holdings), {}); }
  /// Announces that `member` will resend its unanswered publishes, from sequence number `first` on.
  virtual void expect_from(std::uint64_t member, std::uint64_t incarnation,
                           std::uint64_t first) = 0;

  bool awaits_pump{false};        ///< kept by QueuePumps
  std::uint64_t policy_epoch{0};  ///< kept by the broker: when its settings were last found current

 protected:
  /// The error that marks an answer as stale because another member leads; `none` otherwise.
  virtual QueueError why_deposed() const = 0;

 private:
  bool reachable() const override { return !has_failed(); }
};

}  // namespace warren::broker
