#pragma once
// The services that a node gives to the comparison of copies, and the requests to other nodes.
// Owner: the broker's thread, outside the replica's turn.

#include <cstdint>
#include <functional>
#include <set>
#include <vector>

#include "base/clock.h"
#include "cluster/metadata/types.h"
#include "node/queues/logs/copy_audit.h"

namespace warren::queue_logs {

using NumberList = std::vector<std::uint64_t>;
using NumberLists = std::vector<NumberList>;

/// A range is written as pairs of a first number and a count. Its hash is 0 if the node lacks a
/// part of it.
struct DigestRequest {
  enum class Kind : std::uint8_t {
    states,        ///< [[uid, ...]] gives [[index, term, value, ...], ...], a list for each queue
    entries,       ///< [[uid, index, ...], ...] gives [[digest, ...], ...]
    state_ranges,  ///< [[range of uids], ...] gives [[hash, ...]]
    entry_ranges,  ///< [[uid, range of indexes], ...] gives [[hash, ...]]
  };
  Kind kind{Kind::states};
  NumberLists lists;
};

/// Implemented by the server and by the simulator, for one run of the broker.
class ComparisonHost {
 public:
  using Answer = std::function<void(NumberLists)>;

  virtual ~ComparisonHost() = default;

  /// Once this is false, it stays false, no other method may be called, and no callback runs.
  virtual bool is_running() = 0;
  virtual raft::NodeId self() = 0;
  virtual const replica::ReplicaNode& replica() = 0;
  /// Null if the catalogue has no such queue.
  virtual const metadata::QueueDef* queue(metadata::QueueUid uid) = 0;
  /// Null unless the uid is that of a queue with an open copy on this node.
  virtual CopyMachine* copy(metadata::QueueUid uid) = 0;
  /// The uid of this node's next copy in ascending order, or 0 after the last.
  virtual metadata::QueueUid next_copy(metadata::QueueUid after) = 0;
  /// See CopyChanges.
  virtual const std::set<metadata::QueueUid>& uncompared() = 0;
  /// Returns record_digest() of a large entry, or kDigestPending until it has been read.
  virtual std::uint64_t large_digest(metadata::QueueUid uid, raft::Index index) = 0;
  /// The other members that respond.
  virtual std::set<std::uint64_t> peers() = 0;
  /// Calls `done` once, with no lists if the peer has not answered.
  virtual void ask(std::uint64_t peer, const DigestRequest& request, Answer done) = 0;
  /// Calls `then` in a later turn, even if `ms` is 0.
  virtual void after(Millis ms, std::function<void()> then) = 0;
  /// The processor time of the calling thread.
  virtual std::int64_t processor_us() = 0;
};

}  // namespace warren::queue_logs
