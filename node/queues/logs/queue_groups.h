#pragma once
// The Raft groups behind queues with several copies, on this node: their machines, the leaders' logs, and which members
// each group has. The broker hears who leads; what it appends is proposed at the end of the turn.

#include "base/clock.h"
#include "base/memory/node_memory.h"
#include "cluster/membership/standing.h"
#include "cluster/replica/replica_node.h"
#include "node/queues/logs/confirm_options.h"
#include "node/queues/logs/copy_machine.h"
#include "node/queues/logs/groups_owner.h"
#include "node/queues/logs/member_watch.h"
#include "node/queues/logs/turns.h"
#include "node/queues/queue/queue_stores.h"
#include "node/queues/queue/served_queue.h"

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

namespace warren::queue_logs {

class BacklogScheduler;
class ConfirmDiscs;
class FollowedStream;
class GroupMembers;
class HandOvers;
class WitnessFailover;
struct CopyPlan;

/// Pure. Owner: the broker's thread. Nothing here touches the replica inside its turn: what the broker asks for then is done in
/// before_turn(), what the groups said in after_turn().
/// Invariants: 1. a log's records get exactly the indexes it gave them; 2. nothing of a term is appended in another.
class QueueGroups : private broker::CopyOwner {
 public:
  struct Links {
    const Clock& clock;
    Logger& log;
    Turns turns;
    raft::NodeId self;
    std::function<void(const Error&)> on_failure;
    membership::Standings standings;
    /// How many copies the queue should have now, and where they could be.
    std::function<CopyPlan(const metadata::QueueDef&)> plan;
    /// Messages count as safe when all copies have them on disc, unless a policy says otherwise (confirm-after).
    bool needs_all_copies{false};
    /// Differs for each start of this node (witness_failover.h).
    std::uint64_t incarnation{0};
    /// Empty, unless a simulator's oracle reads along in a subclass of CopyMachine.
    CopyFactory make_copy{};
    /// Returns an account for the copies, and keeps it alive. It may be empty.
    std::function<MemoryAccount*(MemoryUse)> accounts{};
  };
  explicit QueueGroups(Links links);
  ~QueueGroups() override;

  /// For groups found on disc, and for new ones.
  std::unique_ptr<replica::StateMachine> make_machine(storage::GroupUid uid);
  /// Both exist from here on. Requires: the catalogue is complete.
  void start(replica::ReplicaNode& replica, std::unique_ptr<GroupsOwner> owner, ConfirmOptions confirms = {});

  // ---- for StoredQueues
  void keep_copy(const metadata::QueueDef& def);
  void drop_copy(metadata::QueueUid uid);
  /// Replaces the copy here with an empty one. Requires: its group has set it aside (GroupMembers).
  void renew_copy(metadata::QueueUid uid) {
    drop_copy(uid);
    wanted_.insert(uid);
  }
  /// As broker::QueueStores.
  void hurry(metadata::QueueUid uid);
  std::optional<broker::QueueStores::LedLog> lead_log(metadata::QueueUid uid, std::uint64_t term);
  void attach(metadata::QueueUid uid, const std::shared_ptr<broker::ServedQueue>& queue);
  std::uint64_t bytes_in_flight() const { return bytes_in_flight_; }
  /// As broker::QueueStores.
  std::uint64_t bytes_for_all_copies(metadata::QueueUid uid) const;
  /// The bytes that the queue has written since this node became its leader.
  std::uint64_t written_bytes(metadata::QueueUid uid) const;
  broker::QueueSize size_of_copy(metadata::QueueUid uid) const {
    const auto found = copies_.find(uid);
    return found == copies_.end() || found->second.machine == nullptr ? broker::QueueSize() : found->second.machine->size();
  }

  /// What this node's copy of a stream knows; null = it has none, or the queue is not a stream.
  std::shared_ptr<const broker::StreamIndex> stream(metadata::QueueUid uid) const;
  /// As broker::QueueStores.
  std::shared_ptr<broker::StreamCopy> open_stream_copy(metadata::QueueUid uid, std::uint64_t term);

  struct OnlyCopy {
    const metadata::QueueDef* def;
    std::optional<bool> messages;  ///< has it any; unknown for a moment after a start
  };
  /// Queues that no other node has a copy of.
  std::vector<OnlyCopy> only_here() const;

  /// The next leader of the queue gets also what nobody waits for: else acknowledged messages would come again.
  Result<void> hand_over(metadata::QueueUid uid, raft::NodeId to);
  void before_turn();
  /// Proposes also what nobody waits for. Before the node stops, or acknowledged messages would come again.
  void flush();
  /// Like flush(), and logs which messages were never delivered. Call when the node has delivered its last message.
  void flush_before_stop();
  /// As QueueStores::syncs_ms.
  Millis syncs_ms(int count) const;
  /// Those of this node, also the metadata's, to other members. False when there are none. As
  /// ReplicaNode::drain_leaderships.
  bool hand_leaders_over(const std::function<bool(raft::NodeId)>& may_lead = {}, bool insists = false);
  void after_turn();
  /// Some logs have records that nobody waits for: flush_lazy() is wanted in a moment.
  bool lazy_waiting() const { return !lazy_.empty(); }
  void flush_lazy();
  /// Queues whose leadership was in doubt go on when it is not any more. Every 50 ms or so.
  void tick();
  /// Proposes what nobody waits for. Now and then.
  void reconcile();
  /// The cluster has others: there may be room for missing copies.
  void members_changed();
  /// This node rests: groups that still need its vote and have not got another majority yet. A stop waits for 0, for a while.
  std::size_t votes_to_give() const;
  /// Requires: start().
  GroupMembers& members() const { return *members_; }
  /// Requires: start().
  ConfirmDiscs& confirms() const { return *confirms_; }
  const CopyChanges& changes() const { return changes_; }

 private:
  friend class SuspendedCopies;
  class Log;
  void on_leadership(metadata::QueueUid uid, const replica::Leadership& now) override;
  void on_unreadable(const Error& error) override;
  void on_fault(metadata::QueueUid uid) override;
  void on_overruled(metadata::QueueUid uid) override;
  TurnBudget* turn_budget() override { return owner_ ? &owner_->work().budget() : nullptr; }
  void on_applied(metadata::QueueUid uid) override {
    if (owner_) owner_->copy_changed(uid);
  }
  void on_references_dropped(metadata::QueueUid uid, std::string_view numbers,
                             std::size_t count) override;
  struct Copy {
    CopyMachine* machine{nullptr};  ///< owned by its group
    replica::Leadership now;
    std::unique_ptr<Log> log;                ///< while this node leads and serves
    std::shared_ptr<FollowedStream> followed;  ///< once readers on this node have asked for the copy
    Millis warn_from{0};                     ///< no warning about dropped references before this time
  };

  void connect_if_stream(metadata::QueueUid uid, const std::shared_ptr<broker::ServedQueue>& queue);
  std::shared_ptr<broker::ServedQueue> served(metadata::QueueUid uid) const;
  std::shared_ptr<BacklogScheduler> make_backlog_scheduler();
  void follow_leadership(metadata::QueueUid uid);
  /// Whether the copy's machine stands at the applied index. Requires: the copy has a machine.
  bool is_sound(metadata::QueueUid uid) const;
  bool all_proposed(metadata::QueueUid uid);
  bool more_to_come(metadata::QueueUid uid) const;
  void tell_durable(metadata::QueueUid uid);
  void tell_all_copies(metadata::QueueUid uid);
  void propose(metadata::QueueUid uid, Log& log);
  void end_copy(metadata::QueueUid uid);
  void begin_copy(metadata::QueueUid uid);
  void check_unsure();
  void cool_down();
  void forget_left();

  Links links_;
  replica::ReplicaNode* replica_{nullptr};
  std::unique_ptr<GroupsOwner> owner_;  ///< null before start()
  std::unique_ptr<GroupMembers> members_;
  std::unique_ptr<ConfirmDiscs> confirms_;
  std::unique_ptr<WitnessFailover> witness_;
  std::unique_ptr<HandOvers> hand_overs_;
  broker::QueueOptions options_;
  broker::MemoryBudget budget_;  ///< of copies that are not led here: they keep no bodies for long
  /// Memory that is freed over several turns.
  struct Unneeded {
    std::vector<std::shared_ptr<broker::Ledger>> ledgers;  ///< of copies that went, with their messages
    std::set<metadata::QueueUid> bodies;                   ///< of queues that were led here until lately
  };
  Unneeded unneeded_;
  std::map<metadata::QueueUid, Copy> copies_;
  MemberWatch member_watch_;
  std::set<metadata::QueueUid> wanted_, dropped_;  ///< to be begun, and to be ended
  std::set<metadata::QueueUid> changed_;           ///< their leadership
  std::set<metadata::QueueUid> busy_;              ///< their logs have something to propose or to read
  std::set<metadata::QueueUid> lazy_;              ///< their logs may have something that nobody waits for
  std::set<metadata::QueueUid> unsure_;            ///< led here, as far as we know: nothing is delivered meanwhile
  std::map<metadata::QueueUid, broker::Position> disputed_;  ///< see LedLog, for the first leader
  std::vector<metadata::QueueUid> durable_;        ///< their groups have agreed on more
  std::set<metadata::QueueUid> awaited_;           ///< their publishers wait for all copies
  CopyChanges changes_;
  std::uint64_t bytes_in_flight_{0}, logs_made_{0};
  std::shared_ptr<char> alive_{std::make_shared<char>()};
};

}  // namespace warren::queue_logs
