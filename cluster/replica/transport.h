#pragma once
// What a replica needs of the network: frames to named nodes, in order while a stream lives.

#include "base/rope.h"
#include "cluster/raft/types.h"
#include "storage/api/store.h"

#include <bitset>
#include <string>
#include <utility>

namespace warren::replica {

/// The group that replicates the catalogue. Queues' uids are below, uids for snapshots under way above.
inline constexpr storage::GroupUid kMetadataGroup = storage::GroupUid{1} << 62;

/// A set of groups that may seem to contain a few others as well.
class GroupSet {
 public:
  void add(storage::GroupUid group) { bits_[group % kBits] = true; }
  void add(const GroupSet& other) { bits_ |= other.bits_; }
  bool may_contain(storage::GroupUid group) const { return bits_[group % kBits]; }
  bool may_overlap(const GroupSet& other) const { return (bits_ & other.bits_).any(); }

 private:
  static constexpr std::size_t kBits = 509;
  std::bitset<kBits> bits_;
};

/// Says in which order a frame must be sent. A light frame may pass bulk frames of other groups.
struct FrameOrder {
  enum class Kind : std::uint8_t { fixed, light, bulk };
  Kind kind{Kind::fixed};
  GroupSet groups;
};

/// Best effort: a frame may be lost with its stream, never changed. Never blocks, never calls back.
class Transport {
 public:
  virtual ~Transport() = default;
  virtual void send(raft::NodeId to, std::string frame) = 0;
  /// The same of a frame whose bodies need not be copied.
  virtual void send_rope(raft::NodeId to, Rope frame) { send(to, std::move(frame).flat()); }
  /// Like send_rope(), but the order is kept only within each group.
  virtual void send_ordered(raft::NodeId to, Rope frame, const FrameOrder&) { send_rope(to, std::move(frame)); }
  /// The groups of the bulk frames that have not left yet.
  virtual GroupSet bulk_groups(raft::NodeId) const { return {}; }
  /// What must not wait behind a large frame; may arrive before what was sent earlier.
  virtual void send_ahead(raft::NodeId to, std::string frame) { send(to, std::move(frame)); }
  /// What was sent is of no use any more: it need not go, as far as none of it has gone.
  virtual void drop_unsent(raft::NodeId to) { (void)to; }
  /// The transport for the messages of the metadata group. Its frames are not ordered with this one's.
  virtual Transport& for_metadata() { return *this; }
  /// Bytes accepted by send() and not yet given to the network.
  virtual std::size_t unsent_bytes(raft::NodeId to) const = 0;
};

}  // namespace warren::replica
