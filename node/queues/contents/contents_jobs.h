#pragma once
// A read or a load on one node, from finding the queue's copy to the result. The owner calls step()
// between turns until the job is done or has failed, and wants a turn after each step.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

#include "cluster/metadata/types.h"
#include "cluster/raft/types.h"
#include "node/queues/contents/slice_loader.h"
#include "node/queues/contents/slice_reader.h"

namespace warren::queue_logs {
class CopyMachine;
}
namespace warren::replica {
class EntryLoader;
class ReplicaNode;
}  // namespace warren::replica
namespace warren::storage {
class Store;
}

namespace warren::broker {

/// The parts of a node that the jobs use. A job is not stepped after they have gone.
struct ContentsHost {
  replica::ReplicaNode& replica;
  const storage::Store& store;
  /// The queue if this node serves it, else null.
  std::function<std::shared_ptr<ServedQueue>(metadata::QueueUid)> served;
  /// The machine of this node's copy, or null.
  std::function<queue_logs::CopyMachine*(metadata::QueueUid)> copy;
  /// The owner of a job calls its load() after each step. Null: the job waits for the disc.
  replica::EntryLoader* loader{nullptr};

  /// An entry of a replicated queue. Errors: those of ReplicaNode::entry.
  Result<raft::Slice> entry(metadata::QueueUid uid, raft::Index index) const;
};

/// Only these queues are backed up and mirrored.
inline bool has_stored_contents(const metadata::QueueDef& def) {
  return def.durable && !def.exclusive;
}

/// A number that changes whenever the committed contents of this node's copy do. It is below 2^63.
std::uint64_t contents_version(const ContentsHost& host, const metadata::QueueDef& def);

/// Opens this node's copy for the current turn. With `only_durable`, the messages that exist only
/// in the leader's memory are left out. Errors: unavailable (there is no usable copy here).
Result<std::unique_ptr<ContentsSource>> open_contents(const ContentsHost& host,
                                                      const metadata::QueueDef& def,
                                                      bool only_durable);

/// Reads everything that was confirmed before the job began. It asks the leader for its commit
/// index first, unless the copy has reached the request's `until`.
class ReadJob {
 public:
  ReadJob(ContentsHost host, metadata::QueueDef def, const ReadRequest& request);

  /// `room` lowers the request's `max_bytes` when the reading begins.
  /// Errors: unavailable, timeout, corruption, io.
  Result<ContentsStep> step(std::size_t room = SIZE_MAX);
  /// Whether the slice may end with the messages that have been read so far.
  bool has_messages() const { return reader_ && reader_->has_messages(); }
  /// Both require: the job is done, or has messages.
  ReadOutcome finish() { return reader_->finish(); }
  /// The contents_version() that the slice is at least as new as.
  std::uint64_t version() const { return version_; }

 private:
  using Barrier = std::optional<Result<void>>;

  Result<ContentsStep> await_commit(ContentsSource& source);

  const ContentsHost host_;
  const metadata::QueueDef def_;
  ReadRequest request_;
  std::shared_ptr<Barrier> barrier_;  ///< null until the leader is asked
  std::optional<SliceReader> reader_;
  std::uint64_t version_{0};
  Position end_{0};  ///< of the copy, at the last step
};

/// Loads a slice into the queue that this node serves.
class LoadJob {
 public:
  LoadJob(ContentsHost host, metadata::QueueDef def, LoadRequest request);

  /// See SliceLoader::step. Errors: also invalid_argument.
  Result<ContentsStep> step(bool may_add = true);
  bool appended() const { return loader_ && loader_->appended(); }
  /// Requires: the job is done.
  const LoadOutcome& outcome() const { return loader_->outcome(); }

 private:
  const ContentsHost host_;
  const metadata::QueueDef def_;
  const bool mirror_;
  LoadRequest request_;  ///< until the loader takes it
  /// A job may outlive the broker, and a queue must not.
  std::weak_ptr<ServedQueue> queue_;
  std::unique_ptr<SliceLoader> loader_;
};

}  // namespace warren::broker
