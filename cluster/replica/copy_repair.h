#pragma once
// Confines storage damage to the affected replica, and repairs that replica from the other members
// of its group. Without this class, any unreadable row stops the ReplicaNode. Owner: the object
// that owns the ReplicaNode.

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/replica/damaged_copy.h"
#include "cluster/replica/former_logs.h"
#include "cluster/replica/repair_frame.h"
#include "cluster/replica/repair_source.h"
#include "storage/api/scrub.h"

namespace warren::replica {

class Group;
class ReplicaNode;
struct Turn;

/// An unreadable entry is fetched from any member that can read it. If the checkpoint is lost, or
/// no member can verify the entries, the replica discards its log and the leader refills it.
/// Invariants: 1. a fetched entry is identical to the entry it replaces; 2. a replica that discards
/// its log keeps its term and vote, and never votes for a log shorter than the one it had; 3. the
/// discarded log stays readable for other members until the replica is complete again.
class CopyRepair {
 public:
  struct Links {
    /// Null if the store reports damage only through failed reads.
    const storage::Scrub* scrub{nullptr};
    /// Whether the node can go on while this group's copy is out of service.
    std::function<bool(storage::GroupUid)> is_dispensable;
    /// Nodes that should have a copy. A damaged log may have lost the newest membership.
    std::function<std::vector<raft::NodeId>(storage::GroupUid)> holders;
    /// A name of the group for the log.
    std::function<std::string(storage::GroupUid)> name;
  };
  struct Counts {
    std::uint64_t entries_repaired{0};
    std::uint64_t copies_rebuilt{0};
    bool indispensable_rows_lost{false};  ///< the next start cannot use this store
  };

  /// Requires: the node has not loaded its groups yet, and outlives this object.
  CopyRepair(ReplicaNode& node, Links links);
  ~CopyRepair();
  CopyRepair(const CopyRepair&) = delete;
  CopyRepair& operator=(const CopyRepair&) = delete;

  /// Call after each turn of the node, and at least every second.
  void tick();

  /// Nothing when the copy is sound.
  std::optional<DamageReport> report(storage::GroupUid uid) const;
  std::vector<storage::GroupUid> damaged() const;
  bool is_unreadable(storage::GroupUid uid, raft::Index index) const;
  /// See DamagedCopy::is_lost.
  bool is_lost(storage::GroupUid uid, raft::Index index) const;
  const Counts& counts() const { return counts_; }
  /// The logs that this node has of a group: the current one, and then a former one.
  std::vector<ReadableLog> readable_logs(storage::GroupUid uid) const;
  /// An entry of a closed copy. Errors: not_found, corruption, io.
  Result<raft::Entry> closed_entry(storage::GroupUid uid, raft::Index index) const;
  /// The last resort: replaces lost entries with these commands. Errors: conflict if the other
  /// members could disagree about such an entry.
  /// Requires for a closed copy: no other member has a log (see CopySalvage).
  Result<void> replace(storage::GroupUid uid, const std::map<raft::Index, std::string>& commands);
  /// Schedules an immediate check of whether the unreadable entries are still needed.
  void review_soon(storage::GroupUid uid);

  // ---- for the node and its groups
  Result<void> load();
  /// Takes charge of a group that could not be opened. Errors: `why`, if the node cannot continue.
  Result<void> hold(storage::GroupUid uid, const GroupRecord& record,
                    std::unique_ptr<StateMachine> machine, const Error& why);
  /// Null unless the copy is closed.
  const ClosedCopy* closed(storage::GroupUid uid) const;
  /// Adds the uids of the closed and former logs, whose rows are no leftovers.
  void add_used_logs(std::vector<storage::GroupUid>& used) const;
  /// The group goes on from this node's incomplete copy, so its former log is never replaced.
  void preserve_former_log(storage::GroupUid uid);
  /// Adds to `turn` the removal of everything that this class stores for the group.
  void drop(storage::GroupUid uid, Turn& turn);
  void on_unreadable(const Group& group, raft::Index index, bool for_snapshot = false);
  /// A reader is being told that the entry is lost. Its queue then stops for the rest of the term.
  void on_loss_reported(const Group& group, raft::Index index);
  /// Whether the copy ignores Raft messages for a moment. Its log must stop growing before the
  /// leader can show that it has stored as much.
  bool is_paused(storage::GroupUid uid, Millis now) const;
  /// Whether a snapshot of the group has failed on damage and would fail again.
  bool holds_snapshots_up(storage::GroupUid uid) const;
  /// Returns whether the node can continue.
  bool on_rows_unreadable(const Group& group);
  /// Errors: corruption, unsupported, invalid_argument (it is meant for another node).
  Result<void> on_frame(raft::NodeId peer, const std::shared_ptr<const std::string>& bytes);
  const RepairSource& source() const { return source_; }

 private:
  friend class CopySalvage;

  DamagedCopy& copy_of(const Group& group);
  std::vector<raft::NodeId> others_in(storage::GroupUid uid, const raft::Config& config) const;
  void take_losses();
  void take_lost_entries(const Group& group, raft::Index first, raft::Index end);
  bool review(storage::GroupUid uid, DamagedCopy& copy, Millis now);
  void sort_out(Group& group, DamagedCopy& copy, Millis now);
  void recover_from_loss(const Group& group, raft::Term reported_in);
  void log_progress(storage::GroupUid uid, DamagedCopy& copy);
  void ask(storage::GroupUid uid, DamagedCopy& copy, Millis now);
  void send(raft::NodeId to, storage::GroupUid uid, decltype(RepairFrame::payload) payload);
  void on_entries(raft::NodeId peer, storage::GroupUid uid, const EntryAnswer& answer);
  void store(storage::GroupUid uid, DamagedCopy& copy, const std::vector<raft::Entry>& entries);
  void on_rebuild_answer(raft::NodeId peer, storage::GroupUid uid, const RebuildAnswer& answer);
  /// `survivor_end` limits the promise, because an operator has given up the entries behind it.
  void rebuild(storage::GroupUid uid, DamagedCopy& copy,
               std::optional<raft::LogEnd> survivor_end = {});
  void reopen(storage::GroupUid uid);
  void discard_log(storage::GroupUid log_uid, Turn& turn);
  void release_former_logs();

  ReplicaNode& node_;
  const Links links_;
  RepairSource source_;
  FormerLogs former_;
  std::map<storage::GroupUid, DamagedCopy> copies_;
  std::uint64_t losses_seen_{0};
  Millis sweep_at_ms_{0};
  /// The losses exceeded kUnreadableEntriesMax, so the store is asked again.
  bool more_losses_{false};
  Counts counts_;
};

}  // namespace warren::replica
