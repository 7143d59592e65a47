#pragma once
// The rows of a snapshot that a member is receiving. The member checks and installs the snapshot
// from these rows, instead of reading them back from its disc. Owner: the group.

#include "cluster/replica/records.h"

namespace warren::replica {

class StagedRows final : public RowSource {
 public:
  /// `uid` is where the snapshot is staged.
  StagedRows(const storage::Store& store, storage::GroupUid uid) : stored_(store, uid), uid_(uid) {}

  storage::GroupUid uid() const { return uid_; }
  /// Takes the rows among the writes for one piece.
  void add(const storage::WriteBatch& piece);
  /// Reads the rows that arrived before the node started. Errors: corruption, io.
  Result<void> add_stored();

  Result<void> each(const Visit& visit) const override;
  /// A queue asks only for the pieces of an unfinished record. They end the snapshot, so the store
  /// has just written them.
  Result<raft::Slice> entry(raft::Index index) const override { return stored_.entry(index); }

 private:
  const StoredRows stored_;
  const storage::GroupUid uid_;
  SavedRows rows_;
};

}  // namespace warren::replica
