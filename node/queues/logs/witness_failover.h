#pragma once
// Lets either copy of a queue with two copies continue alone, with the help of a witness. Both
// copies vote, so both hold every committed entry. A node continues alone only after the metadata
// group has recorded the other node as out of sync (cluster/metadata/witness.h).

#include <cstdint>
#include <functional>
#include <map>
#include <memory>

#include "base/clock.h"
#include "base/log.h"
#include "base/prng.h"
#include "cluster/replica/replica_node.h"
#include "node/queues/logs/groups_owner.h"

namespace warren::queue_logs {

/// Pure. Owner: QueueGroups, outside the replica's turn.
///
/// The rules hold for each other data node, and for the queues that have copies on just that node
/// and this one ("shared" below). Other queues follow Raft's majorities.
/// Invariant: a node that is recorded as in sync holds all committed entries of each shared group
/// in which it counts two voters, unless it is rebuilding that copy.
/// 1. This node changes voters only while it holds the mark: the other node is out under a token
///    that this process proposed. No other process can remove that mark.
/// 2. It takes a vote away only if it is in sync itself. It never gives up its own vote.
/// 3. It removes the mark only when both nodes vote in the committed membership of each group.
/// 4. The proposal to remove the mark spends the token, because it may be committed at any time.
/// These rules bind a node once it has heard of the witness. Before that, it has not removed the
/// other node's mark, and raft::Core stores the loss of its own vote before it sends it.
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
    std::function<bool(raft::NodeId)> rests;           ///< stopping or drained; may be empty
    std::function<bool(metadata::QueueUid)> proposed;  ///< as GroupMembers::Links
    std::function<void(metadata::QueueUid)> skip;      ///< the same
    std::function<metadata::QueueUid(metadata::QueueUid)> next_copy;  ///< the same
    std::function<std::size_t(const metadata::QueueDef&)> wanted_copies;
    std::function<void()> want_turn;
  };
  explicit WitnessFailover(Links links);

  /// Call about every 50 ms.
  void tick();
  /// Call before each turn of the replica. Continues the work that tick() began.
  void turn() {
    if (urgent_) tick();
  }

  /// Whether the leader of a queue's group may change the membership from `now` to `next`. If not,
  /// this class works towards the change, and the caller asks again later.
  bool permits(metadata::QueueUid uid, const raft::Config& now, const raft::Config& next);

 private:
  /// The state of this node's dealings with one other data node.
  struct Peer {
    std::uint64_t token{0};  ///< token of this process's newest mark; 0 if none or spent
    bool proposing{false};
    Millis propose_not_before{0};
    Millis wanted_until{0};            ///< set when a group asks to change its voters
    metadata::QueueUid taken_to{0};    ///< the position of go_on_without()
    metadata::QueueUid checked_to{0};  ///< all groups up to this one are in sync
  };

  bool is_witnessed() const;
  bool is_out_for(std::uint64_t other) const;
  bool holds_mark(const metadata::MemberDef& other);
  bool asks_for_mark(std::uint64_t other);
  bool has_failed(raft::NodeId node) const;
  bool yields_to(raft::NodeId node) const;
  bool rests(raft::NodeId node) const { return links_.rests && links_.rests(node); }
  void advance(const metadata::MemberDef& other);
  void propose(const metadata::MemberDef& other, bool out);
  void go_on_without(raft::NodeId other);
  bool go_on_without(raft::NodeId other, metadata::QueueUid uid);
  void check_return(const metadata::MemberDef& other);
  bool is_in_sync(raft::NodeId other, metadata::QueueUid uid) const;

  Links links_;
  Prng tokens_;
  std::map<std::uint64_t, Peer> peers_;
  bool urgent_{false};
  std::shared_ptr<char> alive_{std::make_shared<char>()};
};

}  // namespace warren::queue_logs
