#include "cluster/replica/snapshots/snapshot_receiver.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/plumbing/probe.h"
#include "cluster/raft/codec.h"
#include "cluster/replica/copy_repair.h"
#include "cluster/replica/snapshots/snapshot_offer.h"

namespace warren::replica {

using raft::Index;
using storage::GroupUid;
using storage::Keyspace;

/// A partial snapshot waits for a read of the store twice: at its offer, and after its last piece.
struct PartialSnapshotCheck {
  raft::StagedSnapshot snapshot;
  std::optional<SnapshotOffer> offer;  ///< empty after the last piece
  storage::PendingRead<bool> has_entries;
  storage::PendingRead<Result<storage::WriteBatch>> comparison;
  storage::WriteBatch changed_rows;  ///< turns the copy's checkpoint into that of the snapshot
};

namespace {

/// A checkpoint whose rows and entries are in different places.
class RowsAndEntries final : public RowSource {
 public:
  RowsAndEntries(const RowSource& rows, const RowSource& entries)
      : rows_(rows), entries_(entries) {}
  Result<void> each(const Visit& visit) const override { return rows_.each(visit); }
  Result<raft::Slice> entry(Index index) const override { return entries_.entry(index); }

 private:
  const RowSource& rows_;
  const RowSource& entries_;
};

/// Requires: write_piece has made this write, and has thereby validated the entry.
raft::Entry entry_in(const storage::WriteBatch::Op& op) {
  const auto index = load_be<Index>(op.key.data() + sizeof(GroupUid));
  return raft::decode_stored_entry(index, op.tail, nullptr).value();
}

/// Returns the writes that make the rows of `uid` equal to those of `staging_uid`.
Result<storage::WriteBatch> row_differences(const storage::Store& store, GroupUid uid,
                                            GroupUid staging_uid) {
  const auto scan = store.scan(Keyspace::queue_state, row_key(uid, {}), row_key(uid + 1, {}));
  if (!scan) return scan.error();
  storage::Iterator& old = **scan;
  const auto old_key = [&old] { return old.key().substr(sizeof(GroupUid)); };
  storage::WriteBatch batch;
  BatchRows rows(batch, uid);
  const auto merge = [&](std::string_view key, std::string_view value) -> Result<void> {
    for (; old.valid() && old_key() < key; old.next()) rows.erase(old_key());
    const bool exists = old.valid() && old_key() == key;
    if (!exists || old.value() != value) rows.put(key, std::string(value));
    if (exists) old.next();
    store.row_done(value.size());
    return {};
  };
  if (const auto read = StoredRows(store, staging_uid).each(merge); !read) return read.error();
  for (; old.valid(); old.next()) rows.erase(old_key());
  if (const auto status = old.status(); !status) return status.error();
  return batch;
}

}  // namespace

// ---- pieces -------------------------------------------------------------------------------------

Index SnapshotReceiver::first_conflict(const raft::SnapshotChunk& chunk) const {
  if (!is_partial() || record_.staged->held_to >= core_.log().last_index()) return 0;
  storage::WriteBatch piece;
  if (!write_piece(chunk.body.bytes, nullptr, record_.staging_uid, piece)) return 0;
  for (const auto& op : piece.ops()) {
    if (op.space != Keyspace::log) continue;
    const raft::Entry entry = entry_in(op);
    if (core_.log().term(entry.index).value_or(entry.term) != entry.term) return entry.index;
  }
  return 0;
}

void SnapshotReceiver::stage(const raft::ChunkOrder& order, Turn& turn) {
  const raft::SnapshotChunk& chunk = order.chunk;
  raft::StagedSnapshot staged{order.from, order.term, chunk.transfer, chunk.number + 1, chunk.base};
  if (chunk.number == 0) {
    if (group_.loads_) group_.loads_->check.reset();
    discard_staged(turn);
  } else {
    // After a refused piece, the sender gives up in time and starts again.
    const auto& before = record_.staged;
    if (!before || before->from != order.from || before->transfer != chunk.transfer) return;
    const bool repeats_last = chunk.last && staged.next == before->next;
    if (chunk.number != before->next && !repeats_last) return;
    staged.held_to = before->held_to;
  }
  if (chunk.number == 0 && is_offer(chunk.body.bytes)) {
    auto offer = decode_offer(chunk.body.bytes);
    if (!offer || chunk.last) return decline(staged, 0, turn);
    group_.loads().check = std::make_shared<PartialSnapshotCheck>();
    check()->snapshot = staged;
    check()->offer = std::move(offer);
    return;
  }
  const GroupUid uid =
      chunk.number == 0 ? context_.new_uid(group_.uid(), turn.batch) : record_.staging_uid;
  storage::WriteBatch piece;
  if (auto done = write_piece(chunk.body.bytes, chunk.body.owner, uid, piece); !done) {
    context_.logger.warning(LogArea::raft, "snapshot chunk refused group={} from={} reason={}",
                            group_.uid(), order.from.value, done.error().text);
    return;
  }
  if (chunk.number == 0) begin(uid);
  if (is_partial() && !move_entries_to_log(piece, chunk.base.index, staged.held_to))
    return decline(staged, 0, turn);
  if (const auto& loads = group_.loads_; loads && loads->staged && loads->staged->uid() == uid)
    loads->staged->add(piece);
  turn.batch.append(std::move(piece));
  record_piece(std::move(staged), chunk.last, turn);
}

void SnapshotReceiver::begin(GroupUid uid) {
  record_.staging_uid = uid;
  group_.loads().staged.emplace(context_.store, uid);
}

/// Redirects the entries of a piece to the copy's own log, but never overwrites an entry of that
/// log. Returns false if the two contradict each other.
bool SnapshotReceiver::move_entries_to_log(storage::WriteBatch& piece, Index base, Index& held_to) {
  storage::WriteBatch moved;
  for (const auto& op : piece.ops()) {
    if (op.space != Keyspace::log) {
      moved.put_shared(op.space, op.key, op.head, op.tail, op.owner);
      continue;
    }
    const raft::Entry entry = entry_in(op);
    if (entry.index <= record_.base.index || entry.index > base) return false;
    if (entry.index <= group_.last_written_) {
      if (!core_.log().matches(entry.index, entry.term)) return false;
      held_to = std::max(held_to, entry.index);
    } else {
      moved.put_shared(op.space, storage::log_key(record_.log_uid, entry.index), op.head, op.tail,
                       op.owner);
      record_.detached_to = std::max(record_.detached_to, entry.index);
    }
  }
  piece = std::move(moved);
  return true;
}

void SnapshotReceiver::record_piece(raft::StagedSnapshot staged, bool is_last, Turn& turn) {
  record_.staged = std::make_shared<const raft::StagedSnapshot>(std::move(staged));
  group_.put_record(turn);
  turn.durable.emplace_back(
      [&group = group_, uid = record_.staging_uid, stored = record_.staged, is_last] {
        if (uid == group.record().staging_uid)
          SnapshotReceiver(group).on_piece_durable(*stored, is_last);
      });
}

void SnapshotReceiver::on_piece_durable(const raft::StagedSnapshot& staged, bool is_last) {
  if (is_last && !machine_accepts(staged)) return;
  if (!is_last || !is_partial())
    return core_.chunk_stored(staged.from, staged.transfer, staged.next - 1);
  if (check() != nullptr) return;
  group_.loads().check = std::make_shared<PartialSnapshotCheck>();
  check()->snapshot = staged;
}

/// The copy is intact, so a snapshot that the state machine cannot read must not replace it.
bool SnapshotReceiver::machine_accepts(const raft::StagedSnapshot& staged) {
  const StoredRows stored(context_.store, record_.staging_uid);
  const StoredRows own(context_.store, record_.log_uid, record_.bare_to);
  const RowsAndEntries rows(group_.staged_rows(record_.staging_uid, stored),
                            is_partial() ? own : stored);
  const auto checked = group_.machine().check(rows, staged.base.index);
  if (checked) return true;
  context_.logger.error(LogArea::raft, "snapshot refused group={} from={} reason={}", group_.uid(),
                        staged.from.value, checked.error().text);
  group_.refused_staging_ = record_.staging_uid;
  return false;
}

// ---- the checks of a partial snapshot -----------------------------------------------------------

bool SnapshotReceiver::run_checks(Turn& turn) {
  if (!holds_checkpoints_up()) return false;
  PartialSnapshotCheck* pending = check();
  const raft::StagedSnapshot& snapshot = pending != nullptr ? pending->snapshot : *record_.staged;
  if (!core_.staging() || core_.term() != snapshot.term) {
    abandon_partial(turn);
  } else if (context_.repair != nullptr && context_.repair->report(group_.uid())) {
    decline(snapshot, 0, turn);  // A full snapshot also repairs the copy.
  } else if (pending != nullptr && !group_.install_ && !group_.checkpoint_inflight_) {
    if (!pending->offer) return compare_rows(*pending, turn);
    check_offer(*pending, turn);
  }
  return false;
}

void SnapshotReceiver::check_offer(PartialSnapshotCheck& pending, Turn& turn) {
  const SnapshotOffer& offer = *pending.offer;
  if (offer.index > core_.durable_index())
    return decline(pending.snapshot, core_.durable_index(), turn);
  if (offer.index > core_.commit_index() && !core_.log().matches(offer.index, offer.term))
    return decline(pending.snapshot, core_.commit_index(), turn);
  if (!pending.has_entries.is_started()) {
    auto work = [&store = context_.store, record = record_, live = group_.durable_live_, offer] {
      return has_omitted_entries(store, record, live ? *live : LiveEntries(), offer);
    };
    pending.has_entries.start(context_.store.reader(), std::move(work), group_.waker());
  }
  if (!pending.has_entries.is_ready()) return;
  if (!pending.has_entries.take()) return decline(pending.snapshot, 0, turn);
  pending.snapshot.held_to = offer.index;
  begin(context_.new_uid(group_.uid(), turn.batch));
  record_piece(pending.snapshot, false, turn);
  group_.loads_->check.reset();
}

/// Returns true once the core has been told that the snapshot is complete.
bool SnapshotReceiver::compare_rows(PartialSnapshotCheck& pending, Turn& turn) {
  if (!pending.comparison.is_started()) {
    const auto work = [&store = context_.store, uid = record_.log_uid, from = record_.staging_uid] {
      return row_differences(store, uid, from);
    };
    pending.comparison.start(context_.store.reader(), work, group_.waker());
  }
  if (!pending.comparison.is_ready()) return false;
  auto changed = pending.comparison.take();
  const raft::StagedSnapshot& snapshot = pending.snapshot;
  if (!changed) return decline(snapshot, 0, turn), false;
  pending.changed_rows = std::move(*changed);
  core_.chunk_stored(snapshot.from, snapshot.transfer, snapshot.next - 1);
  // A member that asks for votes installs nothing. The leader then repeats the last piece.
  if (core_.staging()) group_.loads_->check.reset();
  return true;
}

// ---- the end of a snapshot ----------------------------------------------------------------------

void SnapshotReceiver::before_write(const raft::Write& write, Turn& turn) {
  if (write.install) install(write, turn);
  if (!write.append.empty()) abandon_partial(turn);
}

void SnapshotReceiver::install(const raft::Write& write, Turn& turn) {
  const GroupUid staging_uid = std::exchange(record_.staging_uid, 0);
  WARREN_ASSERT(staging_uid != 0);
  group_.install_ = std::make_unique<Group::Install>(Group::Install{write.seq, staging_uid});
  if (is_partial()) {
    WARREN_ASSERT(check() != nullptr);
    WARREN_PROBE("a partial snapshot is installed");
    turn.batch.append(std::move(check()->changed_rows));
    group_.loads_->check.reset();
    // These entries may be those of a deposed leader. Below the new base they would pass for
    // committed when another member asks for them to repair its copy.
    const Index proven = std::max(record_.staged->held_to, record_.base.index);
    for (Index index = proven + 1; index <= group_.last_written_; ++index)
      turn.batch.erase(Keyspace::log, storage::log_key(record_.log_uid, index));
    discard_log(context_, staging_uid, turn);
  } else {
    discard_log(context_, std::exchange(record_.log_uid, staging_uid), turn);
    record_.bare_to = record_.detached_to = 0;
  }
  WARREN_ASSERT(write.install->index > record_.base.index &&
                write.hard.commit >= write.install->index);
  record_.staged.reset();
  record_.base = *write.install;
  record_.terms = {};
  group_.last_written_ = record_.base.index;
  group_.cache_.clear();
  group_.kept_.clear();
}

Result<void> SnapshotReceiver::restore(GroupUid staging_uid) {
  const StoredRows stored(context_.store, record_.log_uid, record_.bare_to);
  const RowSource& rows = group_.staged_rows(staging_uid, stored);
  auto restored = group_.restore_machine(RowsAndEntries(rows, stored));
  if (&rows != &stored) group_.loads_->staged.reset();
  return restored;
}

/// The reply promises nothing, so it does not wait for the disc.
void SnapshotReceiver::decline(const raft::StagedSnapshot& snapshot, Index held_to, Turn& turn) {
  WARREN_PROBE("a partial snapshot is declined");
  const raft::SnapshotReply reply{snapshot.transfer, kSnapshotDeclined | held_to};
  turn.mail.push_back(
      {group_.uid(), raft::Message{core_.self(), snapshot.from, snapshot.term, reply}});
  core_.snapshot_failed(snapshot.from);
  abandon_partial(turn);
}

/// The entries that have arrived stay detached until the log or another snapshot passes them.
void SnapshotReceiver::abandon_partial(Turn& turn) {
  if (!holds_checkpoints_up()) return;
  const raft::StagedSnapshot& snapshot = check() != nullptr ? check()->snapshot : *record_.staged;
  core_.snapshot_failed(snapshot.from);
  if (group_.loads_) group_.loads_->check.reset();
  discard_staged(turn);
}

void SnapshotReceiver::drop_refused(Turn& turn) {
  if (std::exchange(group_.refused_staging_, 0) == record_.staging_uid) discard_staged(turn);
}

void SnapshotReceiver::discard_staged(Turn& turn) {
  if (record_.staging_uid == 0) return;
  discard_log(context_, std::exchange(record_.staging_uid, 0), turn);
  if (group_.loads_) group_.loads_->staged.reset();
  record_.staged.reset();
  group_.put_record(turn);
}

}  // namespace warren::replica
