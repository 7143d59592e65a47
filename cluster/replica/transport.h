#pragma once
// What a replica needs of the network: frames to named nodes, in order while a stream lives.

#include "base/rope.h"
#include "cluster/raft/types.h"
#include "storage/api/store.h"

#include <string>
#include <utility>

namespace warren::replica {

/// The group that replicates the catalogue. Queues' uids are below, uids for snapshots under way above.
inline constexpr storage::GroupUid kMetadataGroup = storage::GroupUid{1} << 62;

/// Best effort: a frame may be lost with its stream, never changed. Never blocks, never calls back.
class Transport {
 public:
  virtual ~Transport() = default;
  virtual void send(raft::NodeId to, std::string frame) = 0;
  /// The same of a frame whose bodies need not be copied.
  virtual void send_rope(raft::NodeId to, Rope frame) { send(to, std::move(frame).flat()); }
  /// What must not wait behind a large frame; may arrive before what was sent earlier.
  virtual void send_ahead(raft::NodeId to, std::string frame) { send(to, std::move(frame)); }
  /// What was sent is of no use any more: it need not go, as far as none of it has gone.
  virtual void drop_unsent(raft::NodeId to) { (void)to; }
  /// The transport for the messages of the metadata group. Its frames are not ordered with this one's.
  virtual Transport& for_metadata() { return *this; }
  /// That node runs the first release, or nobody knows yet.
  virtual bool may_be_first_release(raft::NodeId) const { return false; }
  /// Bytes accepted by send() and not yet given to the network.
  virtual std::size_t unsent_bytes(raft::NodeId to) const = 0;
};

}  // namespace warren::replica
