#pragma once
// Lets either of two data nodes go on alone, with the help of a witness. Each queue has both nodes
// as voters, so both hold every committed entry. A node departs from that only after the metadata
// has recorded the other one as out of sync (cluster/metadata/witness.h).

#include <cstdint>
#include <functional>
#include <memory>

#include "base/clock.h"
#include "base/log.h"
#include "base/prng.h"
#include "cluster/replica/replica_node.h"
#include "node/queues/logs/groups_owner.h"

namespace warren::queue_logs {

/// Pure. Owner: QueueGroups, outside the replica's turn.
///
/// Invariant: a node that is recorded as in sync holds all committed entries of each group in which
/// it counts two voters. The rules that keep it:
/// 1. This node changes voters only while it holds the mark: the other node is out under a token
///    that this process proposed. No other process can remove that mark.
/// 2. It takes a vote away only if it is in sync itself. It never gives up its own vote.
/// 3. It removes the mark only when both nodes vote in the committed membership of each group.
/// 4. The proposal to remove the mark spends the token, because it may be committed at any time.
class WitnessFailover {
 public:
  struct Links {
    replica::ReplicaNode& replica;
    GroupsOwner& owner;
    const Clock& clock;
    Logger& log;
    raft::NodeId self;
    std::uint64_t incarnation;  ///< differs for each start; the tokens are drawn from it
    Millis stalled_ms;          ///< a node whose disc stalls for so long counts as failed
    std::function<bool(raft::NodeId)> connected;
    std::function<bool(raft::NodeId)> rests;           ///< as QueueGroups::Links; may be empty
    std::function<bool(metadata::QueueUid)> proposed;  ///< as GroupMembers::Links
    std::function<void(metadata::QueueUid)> skip;      ///< the same
    std::function<metadata::QueueUid(metadata::QueueUid)> next_copy;  ///< the same
    std::function<void()> want_turn;
  };
  explicit WitnessFailover(Links links);

  /// Call about every 50 ms.
  void tick();
  /// Call before each turn of the replica. Continues the work that tick() began.
  void turn() {
    if (urgent_) advance();
  }

  /// The cluster consists of two data nodes and a witness, so every copy of a queue votes.
  bool is_active() const;
  /// Whether the leader of a queue's group may change the membership from `now` to `next`. If not,
  /// this class works towards the change, and the caller asks again later.
  bool permits(metadata::QueueUid uid, const raft::Config& now, const raft::Config& next);

 private:
  const metadata::MemberDef* own_entry() const;
  const metadata::MemberDef* other_entry() const;
  bool holds_mark(const metadata::MemberDef& other) const;
  bool has_failed(raft::NodeId node) const;
  bool rests(raft::NodeId node) const { return links_.rests && links_.rests(node); }
  void advance();
  void propose(const metadata::MemberDef& other, bool out);
  void go_on_without(raft::NodeId other);
  bool go_on_without(raft::NodeId other, metadata::QueueUid uid);
  void check_return(const metadata::MemberDef& other);
  bool is_in_sync(raft::NodeId other, metadata::QueueUid uid) const;

  Links links_;
  Prng tokens_;
  std::uint64_t token_{0};  ///< of the newest mark that this process proposed; 0 = none, or spent
  bool proposing_{false};
  bool urgent_{false};
  Millis propose_not_before_{0};
  Millis wanted_until_{0};            ///< a group has asked to change its voters
  metadata::QueueUid taken_to_{0};    ///< the position of go_on_without()
  metadata::QueueUid checked_to_{0};  ///< all groups up to this one are in sync
  std::shared_ptr<char> alive_{std::make_shared<char>()};
};

}  // namespace warren::queue_logs
