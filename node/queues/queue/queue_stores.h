#pragma once
// What makes queues last: the logs of those with one home, this node's copies of those with
// several, and room for bodies that are not logged.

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
class StreamIndex;

/// Owner: the broker's thread.
class QueueStores {
 public:
  virtual ~QueueStores() = default;

  /// The log of a durable queue; then the queue that answers are for, which is brought up from what
  /// the log holds; and its end. `retire`: the queue is deleted, its rows are dead.
  virtual QueueLog* open_log(metadata::QueueUid uid) = 0;
  virtual void attach_queue(metadata::QueueUid uid, std::shared_ptr<Queue> queue) = 0;
  virtual void close_log(metadata::QueueUid uid, bool retire) = 0;

  /// A copy of this queue is here, in a group with others: Queues::won and deposed tell of its
  /// leader, until drop_copy.
  virtual void keep_copy(const metadata::QueueDef&) {}
  virtual void drop_copy(metadata::QueueUid) {}
  /// The log through which a leader speaks to the group, and what its copy knows: one of both, by
  /// the kind of queue.
  struct LedLog {
    QueueLog* log;
    std::shared_ptr<Ledger> ledger;
    std::shared_ptr<const StreamIndex> stream{};
    /// The copy went on alone: from here on a lost one may have given positions to other messages.
    Position disputed{~Position{0}};
  };
  /// Nothing when this member leads that term no longer. The log lives until deposed() or
  /// drop_copy().
  virtual std::optional<LedLog> lead_log(metadata::QueueUid, std::uint64_t /*term*/) {
    return std::nullopt;
  }
  /// The stream that the answers of a led log are for.
  virtual void attach_stream(metadata::QueueUid, std::shared_ptr<ServedQueue>) {}

  /// `done` when everything given to logs is durable; at once when nothing is under way. A failure
  /// never comes back: it stops the node.
  virtual void when_durable(std::function<void()> done) = 0;
  /// What so many syncs in a row may take in this cluster at the moment: time limits grow by it.
  virtual Millis syncs_ms(int /*count*/) const { return 0; }
  /// Bytes handed to logs and not yet durable.
  virtual std::uint64_t log_bytes_in_flight() const = 0;
  /// Bytes of publishes to a queue led here that wait for copies which are away.
  virtual std::uint64_t bytes_for_all_copies(metadata::QueueUid) const { return 0; }
  /// Where bodies that are not logged may go; null = they stay in memory. Outlives the broker.
  virtual QueuePages* pages() { return nullptr; }
};

}  // namespace warren::broker
