#pragma once
// A checkpoint that is being sent as a snapshot while newer checkpoints overwrite its rows.

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/raft/config.h"
#include "cluster/replica/records.h"
#include "cluster/replica/state_machine.h"
#include "storage/api/store.h"

namespace warren::replica {

/// A row is copied into memory just before it first changes, so a snapshot of an idle group costs
/// no memory. The log entries from `base` on, and those in `live`, must stay in the store
/// meanwhile. Owner: the group.
class Pinned {
 public:
  /// Requires: the stored rows are the checkpoint at `base`, and no write to them is in progress.
  Pinned(raft::LogBase base, std::shared_ptr<const LiveEntries> live)
      : base_(std::move(base)), live_(std::move(live)) {}

  const raft::LogBase& base() const { return base_; }
  /// The memory used by the saved rows.
  std::uint64_t bytes() const { return bytes_; }
  /// A piece of the snapshot; see read_piece.
  Result<SnapshotPiece> read(const storage::Store& store, storage::GroupUid uid,
                             std::string_view position, std::size_t max_bytes, raft::Index bare_to,
                             BodyExchange* bodies) const;
  /// Whether more than half of its entries have been consumed. `live` belongs to the newest
  /// checkpoint, and may be null.
  bool is_mostly_consumed(const LiveEntries* live) const {
    return live_ && (live == nullptr || 2 * live->count() < live_->count());
  }
  /// Saves the old value of a row that is about to change. Errors: io.
  Result<void> keep(const storage::Store& store, storage::GroupUid uid, std::string_view key);

 private:
  raft::LogBase base_;
  std::shared_ptr<const LiveEntries> live_;  ///< null = none
  FormerRows former_;
  std::uint64_t bytes_{0};
};

/// Forwards the rows of a checkpoint, after saving the rows that they replace in each pinned
/// checkpoint.
class KeepingRows final : public RowSink {
 public:
  KeepingRows(RowSink& rows, const std::vector<Pinned*>& pins, const storage::Store& store,
              storage::GroupUid uid)
      : rows_(rows), pins_(pins), store_(store), uid_(uid) {}
  void put(std::string_view key, std::string value) override {
    keep(key);
    rows_.put(key, std::move(value));
  }
  void erase(std::string_view key) override {
    keep(key);
    rows_.erase(key);
  }
  /// The first error of the store.
  const Result<void>& status() const { return status_; }

 private:
  void keep(std::string_view key) {
    for (Pinned* pin : pins_)
      if (auto kept = pin->keep(store_, uid_, key); !kept && status_) status_ = kept;
  }

  RowSink& rows_;
  const std::vector<Pinned*>& pins_;
  const storage::Store& store_;
  const storage::GroupUid uid_;
  Result<void> status_;
};

}  // namespace warren::replica
