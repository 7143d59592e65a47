#pragma once
// Incrementally sums up the groups that this node shares with each other node. The sums give the
// set of peers, and the digests with which one heartbeat vouches for all shared groups. Pure.
// Owner: the replica node.

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "cluster/raft/core.h"

namespace warren::replica {

/// One group's contribution to the sums. The group stores it.
struct GroupShare {
  raft::Term term{};
  raft::NodeId leader{};
  const raft::Config* config{nullptr};  ///< interned; null if the group contributes nothing
  raft::Role role{raft::Role::follower};
};

class SharedGroups {
 public:
  /// The sums over (group, term) for one peer.
  struct WithPeer {
    std::uint64_t led{0};       ///< groups led here
    std::uint64_t followed{0};  ///< groups led there and followed here
    std::size_t groups{0};      ///< plus one while the peer is watched
  };

  /// The counts for one membership.
  struct WithMembers {
    std::size_t groups{0};
    std::size_t led{0};  ///< those that this node leads
  };

  explicit SharedGroups(raft::NodeId self) : self_(self) {}

  /// Replaces the group's previous contribution, `share`, with the current state of `core`. This is
  /// cheap when nothing has changed.
  void update(std::uint64_t uid, const raft::Core& core, GroupShare& share);
  /// Removes the group's contribution.
  void remove(std::uint64_t uid, GroupShare& share);
  /// Treats these nodes as peers even if no group includes them. Replaces the list of the previous
  /// call.
  void watch(std::vector<raft::NodeId> nodes);

  const std::map<raft::NodeId, WithPeer>& peers() const { return peers_; }
  /// The distinct memberships, which are few even with many groups.
  const std::map<raft::Config, WithMembers>& memberships() const { return memberships_; }
  /// False while this node has no peers and leads every group. No timer is then needed until a
  /// request arrives.
  bool need_clock() const { return not_led_ != 0 || !peers_.empty(); }
  /// Whether anything has changed since the previous call.
  bool take_news();

 private:
  /// Adds `share` to the sums, or subtracts it.
  void count(std::uint64_t uid, const GroupShare& share, bool add);

  const raft::NodeId self_;
  std::map<raft::NodeId, WithPeer> peers_;
  std::map<raft::Config, WithMembers> memberships_;
  std::vector<raft::NodeId> watched_;
  std::size_t not_led_{0};
  bool news_{true};
};

}  // namespace warren::replica
