#pragma once
// Stores the pieces of a snapshot that a Raft group receives, and installs the complete snapshot.
// The README explains full and partial snapshots. This is a short-lived view of a Group, which
// holds all of the state.

#include "cluster/replica/group.h"

namespace warren::replica {

/// Invariant: between the check of an offer and the installation of its partial snapshot, the copy
/// writes no checkpoint and appends no entry. An append ends the snapshot.
class SnapshotReceiver {
 public:
  explicit SnapshotReceiver(Group& group)
      : group_(group), context_(group.context_), core_(group.core()), record_(group.record_) {}

  /// Returns the value for SnapshotChunk::conflict. Only a partial snapshot has conflicts.
  raft::Index first_conflict(const raft::SnapshotChunk& chunk) const;
  void stage(const raft::ChunkOrder& order, Turn& turn);
  /// Call before each write of the core is submitted.
  void before_write(const raft::Write& write, Turn& turn);
  /// Continues the checks of a partial snapshot. Returns true if the core has new output.
  /// Requires: all earlier output of the core has been carried out.
  bool run_checks(Turn& turn);
  /// Discards a snapshot that the state machine could not read.
  void drop_refused(Turn& turn);
  bool holds_checkpoints_up() const { return is_partial() || check() != nullptr; }
  /// Restores the state machine once the installation is durable. Errors: corruption, io.
  Result<void> restore(storage::GroupUid staging_uid);

 private:
  bool is_partial() const { return record_.staged && record_.staged->held_to != 0; }
  PartialSnapshotCheck* check() const {
    return group_.loads_ ? group_.loads_->check.get() : nullptr;
  }

  void begin(storage::GroupUid uid);
  void record_piece(raft::StagedSnapshot staged, bool is_last, Turn& turn);
  bool move_entries_to_log(storage::WriteBatch& piece, raft::Index base, raft::Index& held_to);
  void on_piece_durable(const raft::StagedSnapshot& staged, bool is_last);
  bool machine_accepts(const raft::StagedSnapshot& staged);
  void check_offer(PartialSnapshotCheck& pending, Turn& turn);
  bool compare_rows(PartialSnapshotCheck& pending, Turn& turn);
  void install(const raft::Write& write, Turn& turn);
  void decline(const raft::StagedSnapshot& snapshot, raft::Index held_to, Turn& turn);
  void abandon_partial(Turn& turn);
  void discard_staged(Turn& turn);

  Group& group_;
  GroupContext& context_;
  raft::Core& core_;
  GroupRecord& record_;
};

}  // namespace warren::replica
