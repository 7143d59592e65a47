#pragma once
// A checkpoint that is being sent as a snapshot while newer checkpoints overwrite its rows.

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/raft/config.h"
#include "cluster/replica/records.h"
#include "cluster/replica/state_machine.h"
#include "storage/api/reader.h"
#include "storage/api/store.h"

namespace warren::replica {

/// The rows are copied into memory only if a newer checkpoint is due before the receiver has them.
/// The log entries from the base on, and those in `live`, must stay in the store meanwhile.
/// Owner: the group.
class Pinned {
 public:
  /// Requires: the stored rows are the record's checkpoint, and no write to them is in progress.
  Pinned(const storage::Store& store, const GroupRecord& record,
         std::shared_ptr<const LiveEntries> live)
      : store_(store),
        log_uid_(record.log_uid),
        bare_to_(record.bare_to),
        base_(record.base),
        live_(std::move(live)) {}

  const raft::LogBase& base() const { return base_; }
  /// Returns the work that reads a piece of the snapshot on any thread; see read_piece. A partial
  /// snapshot begins with its offer.
  std::function<Result<SnapshotPiece>()> piece_job(
      std::string position, raft::Index held_to, std::size_t max_bytes,
      std::shared_ptr<storage::BodyCache> bodies) const;
  bool has_entries_up_to(raft::Index index) const { return live_ && live_->next(1) <= index; }
  /// Whether more than half of its entries have been consumed. `live` belongs to the newest
  /// checkpoint, and may be null.
  bool is_mostly_consumed(const LiveEntries* live) const {
    return live_ && (live == nullptr || 2 * live->count() < live_->count());
  }
  /// Begins or continues to copy the rows into memory, and returns has_saved_rows(). That stays
  /// false if they exceed `max_bytes`. Errors: corruption, io.
  Result<bool> save_rows(std::uint64_t max_bytes, std::function<void()> wake);
  bool has_saved_rows() const { return saved_ != nullptr; }

 private:
  const storage::Store& store_;
  const storage::GroupUid log_uid_;
  const raft::Index bare_to_;
  raft::LogBase base_;
  std::shared_ptr<const LiveEntries> live_;  ///< null = none
  storage::PendingRead<Result<SavedRows>> saving_;
  std::shared_ptr<const SavedRows> saved_;
  bool is_too_large_{false};
};

}  // namespace warren::replica
