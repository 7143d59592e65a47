#pragma once
// All replicated groups of one node over one store, one committer and one transport.
// Owner: one executor; every method runs there. Reads of the wire and of the clock come in, frames
// and batches go out, in turns: what arrived together is written and sent together.

#include "base/clock.h"
#include "base/defaults/replication.h"
#include "base/defaults/silence.h"
#include "base/log.h"
#include "cluster/replica/group.h"
#include "cluster/replica/group_table.h"
#include "cluster/replica/health/health_options.h"
#include "cluster/replica/liveness.h"
#include "cluster/replica/transport.h"
#include "storage/api/committer.h"

#include <array>
#include <deque>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace warren::replica {

class HealthMonitor;
class Pacer;

struct ReplicaOptions {
  raft::NodeId self{};
  std::uint64_t cluster{0};
  std::uint64_t incarnation{1};  ///< grows with every start of this node
  std::uint64_t seed{1};
  raft::Options raft;            ///< self and seed are filled in
  GroupOptions group;
  LivenessOptions liveness;
  PacingOptions pacing;
  HealthOptions health;
  Millis stall_transfer_ms{defaults::kFsyncTransferMs};   ///< a sync this long: hand leaderships to quicker discs
  Millis stall_step_down_ms{defaults::kFsyncDeadlineMs};  ///< and this long: give them up, stand for none
  Millis read_timeout_ms{2'000};
  std::size_t max_unsent_bytes{defaults::kPeerWindow};  ///< to one peer; beyond it entries are dropped and sent again later
  std::size_t max_frame_bytes{4ULL << 20};
  /// load() ends with Store::floors_loaded(). False when others have floors in the same store.
  bool owns_floors{true};
};

/// Why something a peer sent was not followed.
enum class FrameRefusal {
  malformed, foreign_version, wrong_cluster, wrong_destination, stale_incarnation, unknown_group,
  not_the_sender, count
};
const char* frame_refusal_name(FrameRefusal refusal);

/// A voter does not hold what it had acknowledged: its disc forgot what was synced, or an older copy of its files was put
/// back. The leader sends it again; its votes may be gone, too, so it should come back under another identity.
struct LostEntries {
  storage::GroupUid group{0};  ///< the first in which it was noticed
  raft::Index upto{0};         ///< what it had acknowledged there
  std::uint64_t groups{0};     ///< how often it was noticed
};

/// What hands work back to the owner from other threads; runs it later, in order.
using Post = std::function<void(std::function<void()>)>;
using MachineFactory = std::function<std::unique_ptr<StateMachine>(storage::GroupUid)>;

/// Invariants: after fail-stop nothing is sent, written or answered with success.
class ReplicaNode {
 public:
  /// Requires: the references outlive the node; `wake` asks the owner to call turn() soon.
  ReplicaNode(const ReplicaOptions& options, storage::Store& store, storage::Committer& committer,
              Transport& transport, const Clock& clock, Logger& logger, Post post,
              std::function<void()> wake, std::function<void(const Error&)> on_fatal);
  ~ReplicaNode();

  /// Opens every group on disc. Call once, before anything else.
  /// Errors: corruption, unsupported, io: the node must not serve (never read as "nothing here").
  Result<void> load(const MachineFactory& factory);
  /// A group that this node helps to found: every founder calls it with the same membership.
  /// Errors: already_exists, invalid_argument (uid 0 or a local uid, membership).
  Result<void> found(storage::GroupUid uid, const raft::Config& config,
                     std::unique_ptr<StateMachine> machine);
  /// A group whose members will send everything.
  Result<void> join(storage::GroupUid uid, std::unique_ptr<StateMachine> machine);
  /// A group whose record somebody has written into the store since load(). Errors: not_found, corruption, unsupported, io.
  Result<void> open(storage::GroupUid uid, std::unique_ptr<StateMachine> machine);
  /// Forgets a group and its rows for good: no member has it any more, or never will again under this uid.
  void remove(storage::GroupUid uid);
  /// Gives up this node's copy of a group that goes on with others. It may join again, and is bound by what it voted
  /// and acknowledged.
  void leave(storage::GroupUid uid);
  /// Groups that this node has left, joined again or not.
  const std::map<storage::GroupUid, Promise>& left() const { return promises_; }

  /// `done` is called once: with the index when the commands are committed and applied here, with
  /// unavailable when leadership was lost (outcome unknown), else with propose()'s refusal.
  void propose(storage::GroupUid uid, raft::Term term, std::vector<raft::Slice> bodies,
               ProposeDone done);
  /// `done` with an index when a linearizable read may be answered from the local machine.
  void read(storage::GroupUid uid, ReadDone done) noexcept;
  Result<void> transfer(storage::GroupUid uid, raft::NodeId to);
  /// This member stands at once, and for a second again and again until the group has a leader: for one of those who
  /// found it, so that nobody waits for a time-out. A leader begins another term.
  void nominate(storage::GroupUid uid);
  Result<raft::Index> change_config(storage::GroupUid uid, raft::Term term,
                                    const raft::Config& target);
  /// See raft::Core::go_on_alone. Errors: not_found, conflict.
  Result<void> go_on_alone(storage::GroupUid uid);
  /// The cluster's number: frames with another one are refused. And its other nodes: they get heartbeats and are
  /// suspected also while they are members of no group here.
  void set_cluster(std::uint64_t cluster, std::vector<raft::NodeId> others) {
    options_.cluster = cluster;
    shared_.watch(std::move(others));
  }
  /// See raft::Core::take_over: for a group that lost its majority. Errors: not_found, conflict.
  Result<void> take_over(storage::GroupUid uid);
  /// Writes a checkpoint of every group with dead rows; `done` runs once they are durable and the
  /// floors are set: the answer to Store::on_floors_wanted (then call Store::floors_current).
  void write_checkpoints(std::function<void()> done);
  /// Hands all leaderships to other voters, some at a time, for a planned stop. False when there are none to hand over.
  /// `may_lead`: only to these; empty = to any. `insists`: as in HandOver.
  bool drain_leaderships(const std::function<bool(raft::NodeId)>& may_lead = {}, bool insists = false);

  /// A frame arrived on the authenticated stream of `peer`.
  void on_frame(raft::NodeId peer, std::shared_ptr<const std::string> bytes);
  /// The stream to `peer` broke.
  void on_peer_down(raft::NodeId peer);
  /// Call every 20 ms.
  void tick();
  /// When a node dies thousands of groups have something to do at once. Others get their turn in between, and the peers
  /// begin with what the first groups say.
  static constexpr std::size_t kGroupsPerTurn = 128;
  /// Does what became due, for about `most` groups: one batch to the committer, one frame per peer.
  void turn(std::size_t most = kGroupsPerTurn);

  /// The body of an entry that the group's machine counts as live. Errors: not_found (no such group), corruption, io;
  /// unavailable while the loader has not read it, or while it is unreadable and a repair may bring it back.
  /// It has a tail only for a loader of runs.
  Result<raft::Slice> entry(storage::GroupUid uid, raft::Index index, EntryLoader& loader) const noexcept;
  /// The same, but it waits for the disc. Only the mending of a damaged copy may use it in a serving node.
  Result<raft::Slice> entry(storage::GroupUid uid, raft::Index index) const;
  const raft::Core* core(storage::GroupUid uid) const;
  StateMachine* machine(storage::GroupUid uid);
  /// In ascending order.
  std::vector<storage::GroupUid> groups(storage::GroupUid after = 0, std::size_t most = SIZE_MAX) const;
  const PeerTable& peers() const { return peers_; }
  Pacer& pacer() { return *pacer_; }
  HealthMonitor& health() const { return *health_; }
  /// What the groups add up to, as of the last turn.
  const SharedGroups& shared() const { return shared_; }
  /// Members that lost entries, as the groups led here found out.
  const std::map<raft::NodeId, LostEntries>& lost_entries() const { return lost_entries_; }

 private:
  friend class BodyExchange;
  friend class CommittedEntries;
  friend class CopyRepair;
  friend class LogBudget;
  friend class LogComparison;
  friend class MachineReplay;
  friend class Rebuilds;
  friend class ReplicaMemory;
  friend class RollbackGuard;

  Result<void> add(storage::GroupUid uid, const GroupRecord& record,
                   std::unique_ptr<StateMachine> machine, const storage::Store* from);
  void drop(storage::GroupUid uid, storage::WriteBatch batch);
  Group* find(storage::GroupUid uid) const { return groups_.find(uid); }
  bool hand_over(const std::function<bool(raft::NodeId)>& may_lead, Millis until, bool insists);
  void ask_for_checkpoints();
  void touch(Group& group);
  std::vector<storage::GroupUid> take_dirty(std::size_t most);
  void wake();
  void refuse(FrameRefusal why, raft::NodeId peer, storage::GroupUid group);
  void count_refusal(std::uint64_t& count, const char* reason, raft::NodeId peer, storage::GroupUid group);
  void note_lost_entries(raft::NodeId peer, const Group& group);
  void fail_stop(const Error& error);
  void on_durable(const Result<void>& result);
  void submit(Turn& turn, storage::Durability durability = storage::Durability::synced);
  /// As submit(), without the records of new groups and without a stamp.
  void write(Turn& turn, storage::Durability durability);
  void send_mail(std::vector<GroupMessage> mail);
  void send(raft::NodeId to, Frame frame, bool ahead = false, FrameOrder::Kind kind = FrameOrder::Kind::fixed);
  void refresh_digests();
  void suspect(raft::NodeId peer);
  Result<void> load_promises();
  Result<void> sweep_orphans();
  std::unique_ptr<HealthMonitor> make_health_monitor();
  storage::GroupUid new_uid(storage::GroupUid group, storage::WriteBatch& batch);

  ReplicaOptions options_;
  storage::Store& store_;
  storage::Committer& committer_;
  Transport& transport_;
  const Clock& clock_;
  Logger& logger_;
  Post post_;
  std::function<void()> wake_;
  std::function<void(const Error&)> on_fatal_;
  PeerTable peers_;
  SharedGroups shared_;
  GroupContext context_;
  GroupTable groups_;
  std::map<storage::GroupUid, Promise> promises_;
  std::map<raft::NodeId, LostEntries> lost_entries_;
  std::unique_ptr<Pacer> pacer_;
  std::deque<storage::GroupUid> dirty_;  ///< those with Group::dirty
  storage::WriteBatch founded_;  ///< records of new groups; they go with the next batch, which mostly has their first entries
  /// There may be many groups: some are looked at with each turn.
  struct Checkpoints {
    storage::GroupUid seen{0};                  ///< all up to this one
    std::vector<std::function<void()>> asked;   ///< wait until all are
    std::vector<std::function<void()>> next;    ///< asked meanwhile: for another round
    std::vector<std::function<void()>> wanted;  ///< durable with what this turn writes
  } checkpoints_;
  /// What follows each batch that was submitted, in order. Not in the committer's hands: groups must not outlive this node.
  std::list<std::vector<std::function<void()>>> submitted_;
  bool woken_{false};
  bool failed_{false};
  std::unique_ptr<HealthMonitor> health_;
  storage::GroupUid last_local_uid_{kLocalUid};
  std::array<std::uint64_t, static_cast<std::size_t>(FrameRefusal::count)> refused_{};
  std::array<std::uint64_t, static_cast<std::size_t>(raft::Refusal::count)> untrue_{};  ///< what cores refused
  std::shared_ptr<bool> alive_{std::make_shared<bool>(true)};
};

}  // namespace warren::replica
