#pragma once
// The storage behind the queues: the logs of unreplicated queues, this node's replicas of
// replicated queues, and page space for bodies that are not logged.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

#include "cluster/metadata/types.h"
#include "node/queues/queue/queue_api.h"

namespace warren::broker {

class Ledger;
class Queue;
class ServedQueue;
class StreamCopy;
class StreamIndex;

/// Owner: the broker's thread.
class QueueStores {
 public:
  virtual ~QueueStores() = default;

  /// open_log() opens the log of a durable queue. attach_queue() connects the queue that receives
  /// the log's answers, and recovers it from the log. close_log() closes the log; `retire` means
  /// that the queue is deleted and its rows can be dropped.
  virtual QueueLog* open_log(metadata::QueueUid uid) = 0;
  virtual void attach_queue(metadata::QueueUid uid, std::shared_ptr<Queue> queue) = 0;
  virtual void close_log(metadata::QueueUid uid, bool retire) = 0;

  /// Keeps a replica of the queue on this node until drop_copy(). Queues::won and Queues::deposed
  /// report changes of its leadership.
  virtual void keep_copy(const metadata::QueueDef&) {}
  virtual void drop_copy(metadata::QueueUid) {}
  /// A client waits for the queue, so the election of its leader goes before those of idle queues.
  virtual void hurry(metadata::QueueUid) {}
  /// The log through which a leader appends to its group, and the replica's state: `ledger` for a
  /// queue, or `stream` for a stream.
  struct LedLog {
    QueueLog* log;
    std::shared_ptr<Ledger> ledger;
    std::shared_ptr<const StreamIndex> stream{};
    /// Set if the replica continued alone. A lost replica may have given the positions from here on
    /// to other messages.
    Position disputed{~Position{0}};
    bool is_inherited{false};  ///< the former leader has handed the group over to this node
  };
  /// Returns nothing if this member no longer leads in `term`. The log lives until deposed() or
  /// drop_copy().
  virtual std::optional<LedLog> lead_log(metadata::QueueUid, std::uint64_t /*term*/) {
    return std::nullopt;
  }
  /// Connects the stream that receives the answers of a log from lead_log().
  // NOLINTNEXTLINE(performance-unnecessary-value-param): overrides keep the pointer.
  virtual void attach_stream(metadata::QueueUid, std::shared_ptr<ServedQueue>) {}
  /// This node's copy of a stream that another node leads in `term`. It is null if there is none.
  /// The caller may keep only a weak pointer, which expires with the copy and with the next call
  /// for the same stream.
  virtual std::shared_ptr<StreamCopy> open_stream_copy(metadata::QueueUid, std::uint64_t /*term*/) {
    return nullptr;
  }

  /// The queue's code has failed on this node. Its log takes no more records in this term, and the
  /// replica's state is read from disc again, unless the replica itself has failed.
  virtual void suspend_copy(metadata::QueueUid) {}
  /// Reads the state of a failed replica from disc again, and must be repeated until it returns
  /// true. Queues::won follows if this member leads.
  virtual bool resume_copy(metadata::QueueUid) { return true; }
  /// Offers the leadership to a running voter that `may_lead` accepts. Returns false if there is
  /// none.
  virtual bool pass_leadership(metadata::QueueUid,
                               const std::function<bool(std::uint64_t)>& /*may_lead*/) {
    return false;
  }

  /// Calls `done` when everything appended so far is durable, which may be at once. A failure is
  /// never reported here, because it stops the node.
  virtual void when_durable(std::function<void()> done) = 0;
  /// The time that `count` consecutive syncs may currently take in this cluster. Time-outs are
  /// extended by it.
  virtual Millis syncs_ms(int /*count*/) const { return 0; }
  /// Bytes handed to logs and not yet durable.
  virtual std::uint64_t log_bytes_in_flight() const = 0;
  /// As storage::Store::is_behind.
  virtual bool is_behind() const { return false; }
  /// The bytes of publishes to a queue led here that wait for absent replicas.
  virtual std::uint64_t bytes_for_all_copies(metadata::QueueUid) const { return 0; }
  /// The size of this node's replica of the queue; zeros if it has none.
  virtual QueueSize size_of_copy(metadata::QueueUid) const { return {}; }
  /// The storage for bodies that are not logged; null if they must stay in memory. It outlives the
  /// broker.
  virtual QueuePages* pages() { return nullptr; }
};

}  // namespace warren::broker
