#pragma once
// Keeps damage to the copy that it concerns, and repairs that copy from the other members of its
// group. Without it, any unreadable row stops the ReplicaNode. Owner: the node's owner.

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

/// An unreadable entry is fetched from any member that can read it. A copy whose checkpoint is
/// lost, or whose entries nobody can prove, gives its log up and is filled by the leader.
/// Invariants: 1. a fetched entry is the one that stood at its index; 2. a copy that gives its log
/// up keeps its term and vote, and votes for no log shorter than the one it had; 3. that log stays
/// readable for others until the copy is complete again.
class CopyRepair {
 public:
  struct Links {
    /// Null when the store reports damage only to those who read it.
    const storage::Scrub* scrub{nullptr};
    /// Whether the node can go on while this group's copy is out of service.
    std::function<bool(storage::GroupUid)> is_dispensable;
    /// Whether all nodes understand repair frames.
    std::function<bool()> may_ask;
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

  /// Requires: the node has not loaded its groups yet, and outlives this.
  CopyRepair(ReplicaNode& node, Links links);
  ~CopyRepair();
  CopyRepair(const CopyRepair&) = delete;
  CopyRepair& operator=(const CopyRepair&) = delete;

  /// Call behind each turn of the node, and at least every second.
  void tick();

  /// Nothing when the copy is sound.
  std::optional<DamageReport> report(storage::GroupUid uid) const;
  std::vector<storage::GroupUid> damaged() const;
  bool is_unreadable(storage::GroupUid uid, raft::Index index) const;
  /// As DamagedCopy::is_lost.
  bool is_lost(storage::GroupUid uid, raft::Index index) const;
  const Counts& counts() const { return counts_; }
  /// An entry of a closed copy. Errors: not_found, corruption, io.
  Result<raft::Entry> closed_entry(storage::GroupUid uid, raft::Index index) const;
  /// The last resort: these commands take the places of lost entries. Errors: conflict when the
  /// other members could disagree about such an entry.
  Result<void> replace(storage::GroupUid uid, const std::map<raft::Index, std::string>& commands);
  /// Looks at once whether the unreadable entries are still needed.
  void review_soon(storage::GroupUid uid);

  // ---- for the node and its groups
  Result<void> load();
  /// The group could not be opened. Errors: `why`, when the node cannot go on.
  Result<void> hold(storage::GroupUid uid, const GroupRecord& record,
                    std::unique_ptr<StateMachine> machine, const Error& why);
  /// Null unless the copy is closed.
  const ClosedCopy* closed(storage::GroupUid uid) const;
  /// Adds the removal of all that is kept here of the group to `turn`.
  void drop(storage::GroupUid uid, Turn& turn);
  void on_unreadable(const Group& group, raft::Index index, bool for_snapshot = false);
  /// A snapshot of the group has met damage, and would meet it again.
  bool holds_snapshots_up(storage::GroupUid uid) const;
  /// Answers whether the node can go on.
  bool on_rows_unreadable(const Group& group);
  /// Errors: corruption, unsupported, invalid_argument (it is meant for another node).
  Result<void> on_frame(raft::NodeId peer, const std::shared_ptr<const std::string>& bytes);
  const RepairSource& source() const { return source_; }

 private:
  DamagedCopy& copy_of(const Group& group);
  std::vector<raft::NodeId> others_in(storage::GroupUid uid, const raft::Config& config) const;
  void take_losses();
  void take_lost_entries(const Group& group, raft::Index first, raft::Index end);
  bool review(storage::GroupUid uid, DamagedCopy& copy, Millis now);
  void sort_out(Group& group, DamagedCopy& copy, Millis now);
  void log_progress(storage::GroupUid uid, DamagedCopy& copy);
  void ask(storage::GroupUid uid, DamagedCopy& copy, Millis now);
  void send(raft::NodeId to, storage::GroupUid uid, decltype(RepairFrame::payload) payload);
  std::vector<ReadableLog> readable_logs(storage::GroupUid uid) const;
  void on_entries(raft::NodeId peer, storage::GroupUid uid, const EntryAnswer& answer);
  void store(storage::GroupUid uid, DamagedCopy& copy, const std::vector<raft::Entry>& entries);
  void on_rebuild_answer(raft::NodeId peer, storage::GroupUid uid, const RebuildAnswer& answer);
  void rebuild(storage::GroupUid uid, DamagedCopy& copy);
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
  bool more_losses_{false};  ///< than kUnreadableEntriesMax: the store is asked again
  Counts counts_;
};

}  // namespace warren::replica
