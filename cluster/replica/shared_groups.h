#pragma once
// Pure: what the groups of a node add up to with each other node, kept up group by group: who its
// peers are, and the digests with which heartbeats vouch for all shared groups at once.
// Owner: the replica node.

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "cluster/raft/core.h"

namespace warren::replica {

/// What a group has added; the group keeps it.
struct GroupShare {
  raft::Term term{};
  raft::NodeId leader{};
  const raft::Config* config{nullptr};  ///< in a table of all that occur; null: it adds nothing
  raft::Role role{raft::Role::follower};
};

class SharedGroups {
 public:
  /// Of one peer: sums over (group, term).
  struct WithPeer {
    std::uint64_t led{0};       ///< groups led here
    std::uint64_t followed{0};  ///< groups led there and followed here
    std::size_t groups{0};      ///< and one more while it is watched
  };

  /// Of one membership.
  struct WithMembers {
    std::size_t groups{0};
    std::size_t led{0};  ///< of them, here
  };

  explicit SharedGroups(raft::NodeId self) : self_(self) {}

  /// The group is as `core` says; `share` is what it added before. Costs little when nothing
  /// changed.
  void update(std::uint64_t uid, const raft::Core& core, GroupShare& share);
  /// The group goes.
  void remove(std::uint64_t uid, GroupShare& share);
  /// These nodes are peers, whether a group has them or not. Replaces those of the last call.
  void watch(std::vector<raft::NodeId> nodes);

  const std::map<raft::NodeId, WithPeer>& peers() const { return peers_; }
  /// They are few, however many groups there are.
  const std::map<raft::Config, WithMembers>& memberships() const { return memberships_; }
  /// False while this node is alone and leads every group: nothing is due until somebody asks for
  /// something.
  bool need_clock() const { return not_led_ != 0 || !peers_.empty(); }
  /// Whether anything changed since this was asked last.
  bool take_news();

 private:
  /// Adds what `share` says, or takes it away again.
  void count(std::uint64_t uid, const GroupShare& share, bool add);

  const raft::NodeId self_;
  std::map<raft::NodeId, WithPeer> peers_;
  std::map<raft::Config, WithMembers> memberships_;
  std::vector<raft::NodeId> watched_;
  std::size_t not_led_{0};
  bool news_{true};
};

}  // namespace warren::replica
