#pragma once
// The rows that the replica itself keeps on disc, and where a group's rows lie.

#include "base/result.h"
#include "cluster/raft/config.h"
#include "cluster/raft/messages.h"
#include "cluster/raft/term_starts.h"
#include "cluster/raft/types.h"
#include "cluster/replica/state_machine.h"
#include "storage/api/store.h"

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace warren::storage {
class BodyCache;
}

namespace warren::replica {

/// The one row of a group in Keyspace::hard_state, rewritten whole with every batch of the group.
struct GroupRecord {
  storage::GroupUid log_uid{0};      ///< where its log and rows lie
  storage::GroupUid staging_uid{0};  ///< an unfinished snapshot lies here; 0 is none
  raft::Index bare_to{0};  ///< entries up to here have no head of ours: the log is older than its group (adopt.h)
  raft::HardState hard;
  raft::LogBase base;  ///< the rows stand at base.index; the log goes on behind it
  /// What lies under staging_uid: written with each chunk, so that a crash loses none of them.
  std::shared_ptr<const raft::StagedSnapshot> staged;
  /// Empty in the records of releases before 0.8.0, until the next entry is appended.
  raft::TermStarts terms;
  /// A partial snapshot stores its entries beyond the end of the log. While such detached entries exist, these are the
  /// last index of the log and the highest index among them. Otherwise both are 0.
  raft::Index log_end{0}, detached_to{0};

  /// Rows beyond this index are no part of the log.
  raft::Index log_limit() const { return detached_to == 0 ? ~raft::Index{0} : log_end; }
  /// Call before the record is stored, with the last index of the log.
  void set_log_end(raft::Index last) {
    if (detached_to <= last) detached_to = 0;
    log_end = detached_to == 0 ? 0 : last;
  }

  bool operator==(const GroupRecord& other) const {
    bool same = staged == other.staged || (staged && other.staged && *staged == *other.staged);
    return same && log_uid == other.log_uid && staging_uid == other.staging_uid && bare_to == other.bare_to &&
           hard == other.hard && base == other.base && terms == other.terms && log_end == other.log_end &&
           detached_to == other.detached_to;
  }
};

/// What a member is bound to that gave up its copy of a group which goes on: another member that does not know of it
/// may still count on its word. Kept until the group is gone for good.
struct Promise {
  raft::Term term{0};
  raft::NodeId vote{};
  raft::LogEnd end;

  /// Takes over a later term, or a vote in the same term.
  void raise(raft::Term later, raft::NodeId voted_for) {
    if (later > term || (later == term && vote == raft::kNoNode)) *this = {later, voted_for, end};
  }
};
std::string promise_key(storage::GroupUid group);
std::pair<std::string, std::string> promise_key_range();
std::string encode_promise(const Promise& promise);
/// Errors: corruption, unsupported.
Result<Promise> decode_promise(std::string_view bytes);

/// "g" and the uid: other owners keep rows of their own beside these, under keys of 8 bytes.
std::string group_key(storage::GroupUid group);
/// The uid of a group's row; nothing when the row is somebody else's.
std::optional<storage::GroupUid> group_of_key(std::string_view key);
/// All keys of groups lie in [first, second); others' may lie there too.
std::pair<std::string, std::string> group_key_range();
std::string encode_record(const GroupRecord& record);
/// Reads every version ever written.
/// Errors: corruption, unsupported.
Result<GroupRecord> decode_record(std::string_view bytes);

/// Uids made on this node, for staging; groups' own uids have this bit clear.
inline constexpr storage::GroupUid kLocalUid = 1ULL << 63;
/// The row that remembers the last local uid given out.
std::string allocator_key();

std::string row_key(storage::GroupUid uid, std::string_view key);

/// Puts a machine's rows into a batch under a uid.
class BatchRows final : public RowSink {
 public:
  BatchRows(storage::WriteBatch& batch, storage::GroupUid uid) : batch_(batch), uid_(uid) {}
  void put(std::string_view key, std::string value) override;
  void erase(std::string_view key) override;
  std::unique_ptr<RowStage> make_stage(std::size_t rows) override;
  void adopt(RowStage& stage) override;

 private:
  storage::WriteBatch& batch_;
  storage::GroupUid uid_;
};

/// Reads a machine's rows back. `bare_to`, here and below: as GroupRecord says.
class StoredRows final : public RowSource {
 public:
  StoredRows(const storage::Store& store, storage::GroupUid uid, raft::Index bare_to = 0)
      : store_(store), uid_(uid), bare_to_(bare_to) {}
  Result<void> each(const Visit& visit) const override;
  Result<raft::Slice> entry(raft::Index index) const override;

 private:
  const storage::Store& store_;
  storage::GroupUid uid_;
  raft::Index bare_to_;
};

/// Of a group that begins.
class NoRows final : public RowSource {
 public:
  Result<void> each(const Visit&) const override { return {}; }
  Result<raft::Slice> entry(raft::Index) const override {
    return make_error(Errc::corruption, "log: an entry of a group that begins");
  }
};

/// The term of entries without a head.
inline constexpr raft::Term kBareTerm = 1;
/// A row of the log. With `bodies`, here and below, the row is read in order to be sent, and a shared body is its named
/// tail. Errors: those of Store::get.
Result<std::optional<raft::Slice>> read_log_row(const storage::Store& store, std::string_view key, storage::BodyCache* bodies);
/// Decodes a row of the log. Errors: corruption, unsupported.
Result<raft::Entry> entry_of_row(raft::Index index, raft::Slice row, raft::Index bare_to);
/// The error for an entry whose row is absent.
Error missing_entry();
/// One log entry from the store. Errors: corruption when absent or malformed, io.
Result<raft::Entry> read_entry(const storage::Store& store, storage::GroupUid uid,
                               raft::Index index, raft::Index bare_to = 0, storage::BodyCache* bodies = nullptr);
/// Adds the row of an entry to `batch`, without copying its body.
void put_entry(storage::WriteBatch& batch, storage::GroupUid uid, const raft::Entry& entry, raft::Index bare_to = 0);
/// Visits the log behind `after` in order. Errors: corruption at a gap, unsupported, io.
Result<void> scan_log(const storage::Store& store, const GroupRecord& record, raft::Index after,
                      const std::function<Result<void>(raft::Entry)>& visit);
/// Adds the erasure of the rows of every local uid that is not in `used` (ascending): what an
/// interrupted or repeated snapshot left behind. Its log is retired.
Result<void> erase_orphans(storage::Store& store, const std::vector<storage::GroupUid>& used,
                           storage::WriteBatch& batch);
/// Adds the erasure of all rows of a uid to `batch`; its log is left to Store::retire. Rows behind a damaged one stay.
Result<void> erase_rows(const storage::Store& store, storage::GroupUid uid,
                        storage::WriteBatch& batch);

/// The applied entries that a machine still reads: some, a set, and all of [from, to].
struct LiveEntries {
  std::shared_ptr<const std::vector<raft::Index>> some{};  ///< ascending; null = none
  raft::Index from{1}, to{0};
  std::shared_ptr<const IndexSet> set{};  ///< null = none
  /// The first at or behind `index`; 0 = none.
  raft::Index next(raft::Index index) const;
  std::uint64_t count() const { return (some ? some->size() : 0) + (set ? set->count(0, from - 1) : 0) + (to + 1 - from); }
  /// The last entry that may go, up to `upto`.
  raft::Index floor(raft::Index upto) const { return to == 0 ? upto : std::min(upto, from - 1); }
};
/// Of a machine that has applied all up to there; null = none.
std::shared_ptr<const LiveEntries> live_entries(const StateMachine& machine, raft::Index applied);

/// One piece of a snapshot: rows first, then live entries, both in order.
/// Shape: `position` is empty at the start; `next` continues, and is empty after the last piece.
struct SnapshotPiece {
  raft::Slice body;  ///< its owner carries the names of shared bodies
  std::string next;
  raft::Index unreadable{0};  ///< a live entry that cannot be read; the piece is void then
};
/// All rows of a checkpoint.
using SavedRows = std::map<std::string, std::string, std::less<>>;
/// Whether the pieces from `position` on contain rows.
bool is_among_rows(std::string_view position);
/// The position that follows the offer of a partial snapshot.
std::string position_of_first_row();
/// The rows come from `saved`, or from the store if that is null. The entries up to `held_to` are left out.
Result<SnapshotPiece> read_piece(const storage::Store& store, storage::GroupUid uid, const SavedRows* saved,
                                 const LiveEntries& live, raft::Index held_to, std::string_view position,
                                 std::size_t max_bytes, raft::Index bare_to = 0, storage::BodyCache* bodies = nullptr);
/// Turns a piece into writes under `uid`. Errors: corruption.
Result<void> write_piece(std::string_view body, const std::shared_ptr<const void>& owner,
                         storage::GroupUid uid, storage::WriteBatch& batch);

}  // namespace warren::replica
