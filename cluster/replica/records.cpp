#include "cluster/replica/records.h"

#include "base/assert.h"
#include "base/bytes.h"
#include "cluster/raft/codec.h"
#include "cluster/replica/body_slots.h"
#include "storage/api/body_cache.h"

#include <algorithm>

namespace warren::replica {
namespace {

using storage::Keyspace;

constexpr std::uint8_t kRecordVersion = 2;  // 1 knew nothing of staged snapshots
constexpr std::uint8_t kBareVersion = 3;    // written only where there are bare entries
constexpr std::uint8_t kTermsVersion = 4;   // written only where the starts of terms are known
constexpr std::uint8_t kPartialVersion = 5;  // written only during a partial snapshot, and while entries are detached
constexpr std::uint8_t kPromiseVersion = 1;
constexpr char kGroupPrefix = 'g';
constexpr char kPromisePrefix = 'p';
constexpr char kRowsPhase = 'r';
constexpr char kEntriesPhase = 'e';

std::string be64(std::uint64_t v) {
  std::string out;
  ByteWriter(out).u64(v);
  return out;
}

void put_base(ByteWriter& out, const raft::LogBase& base) {
  out.u64(base.index);
  out.u64(base.term);
  out.u64(base.config_index);
  out.str32(raft::encode_config(base.config));
}

Result<raft::LogBase> take_base(ByteReader& in) {
  raft::LogBase base;
  base.index = in.u64();
  base.term = in.u64();
  base.config_index = in.u64();
  auto config = raft::decode_config(in.str32());
  if (!config) return config.error();
  base.config = std::move(*config);
  return base;
}

/// The bytes of a snapshot piece while it is being read, and the places of the named bodies in them.
struct PieceText {
  struct Place {
    storage::BodyName name;
    std::size_t offset, size;
  };
  std::string bytes;
  std::vector<Place> bodies;

  SnapshotPiece finish(std::string next) {
    raft::Slice body = raft::Slice::of(std::move(bytes));
    std::vector<storage::NamedBody> names;
    for (const Place& place : bodies) names.push_back({place.name, body.bytes.substr(place.offset, place.size)});
    if (!names.empty()) body.owner = storage::with_names(std::move(body.owner), std::move(names));
    return {std::move(body), std::move(next)};
  }
};

/// The first key behind all keys of `uid`; empty (the end of the keyspace) for the last uid.
std::string end_key(storage::GroupUid uid) { return uid == UINT64_MAX ? "" : be64(uid + 1); }

}  // namespace

std::string group_key(storage::GroupUid group) { return kGroupPrefix + be64(group); }
std::string allocator_key() { return group_key(0); }

std::optional<storage::GroupUid> group_of_key(std::string_view key) {
  if (key.size() != 9 || key.front() != kGroupPrefix) return std::nullopt;
  return load_be<std::uint64_t>(key.data() + 1);
}

std::pair<std::string, std::string> group_key_range() {
  return {std::string(1, kGroupPrefix), std::string(1, kGroupPrefix + 1)};
}

std::string promise_key(storage::GroupUid group) { return kPromisePrefix + be64(group); }
std::pair<std::string, std::string> promise_key_range() {
  return {std::string(1, kPromisePrefix), std::string(1, kPromisePrefix + 1)};
}

std::string encode_promise(const Promise& promise) {
  std::string bytes;
  ByteWriter out(bytes);
  out.u8(kPromiseVersion);
  out.u64(promise.term);
  out.u64(promise.vote.value);
  out.u64(promise.end.term);
  out.u64(promise.end.index);
  return bytes;
}

Result<Promise> decode_promise(std::string_view bytes) {
  ByteReader in(bytes);
  const std::uint8_t version = in.u8();
  Promise promise;
  promise.term = in.u64();
  promise.vote = raft::NodeId(in.u64());
  promise.end.term = in.u64();
  promise.end.index = in.u64();
  if (!bytes.empty() && version != kPromiseVersion) return make_error(Errc::unsupported, "promise: foreign version");
  if (!in.ok() || !in.at_end()) return make_error(Errc::corruption, "promise: malformed");
  return promise;
}

std::string row_key(storage::GroupUid uid, std::string_view key) {
  std::string out = be64(uid);
  out.append(key);
  return out;
}

std::string encode_record(const GroupRecord& record) {
  constexpr std::size_t kUsualBytes = 192;
  std::string bytes;
  bytes.reserve(kUsualBytes);
  ByteWriter out(bytes);
  const raft::Index held_to = record.staged ? record.staged->held_to : 0;
  std::uint8_t version = !record.terms.empty() ? kTermsVersion : record.bare_to != 0 ? kBareVersion : kRecordVersion;
  if (held_to != 0 || record.detached_to != 0) version = kPartialVersion;
  out.u8(version);
  out.u64(record.log_uid);
  out.u64(record.staging_uid);
  out.u64(record.hard.term);
  out.u64(record.hard.vote.value);
  out.u64(record.hard.commit);
  put_base(out, record.base);
  out.u8(record.staged != nullptr);
  if (record.staged) {
    out.u64(record.staged->from.value);
    out.u64(record.staged->term);
    out.u64(record.staged->transfer);
    out.u64(record.staged->next);
    put_base(out, record.staged->base);
  }
  if (version >= kBareVersion) out.u64(record.bare_to);
  if (version >= kTermsVersion) record.terms.encode(out);
  if (version >= kPartialVersion) {
    out.u64(record.log_end);
    out.u64(record.detached_to);
    if (record.staged) out.u64(held_to);
  }
  return bytes;
}

Result<GroupRecord> decode_record(std::string_view bytes) {
  ByteReader in(bytes);
  std::uint8_t version = in.u8();
  GroupRecord record;
  record.log_uid = in.u64();
  record.staging_uid = in.u64();
  record.hard.term = in.u64();
  record.hard.vote = raft::NodeId(in.u64());
  record.hard.commit = in.u64();
  if (!bytes.empty() && (version == 0 || version > kPartialVersion)) {
    return make_error(Errc::unsupported, "group record: foreign version");
  }
  auto malformed = [] { return make_error(Errc::corruption, "group record: malformed"); };
  auto base = take_base(in);
  if (!in.ok()) return malformed();
  if (!base) return base.error();
  record.base = std::move(*base);
  std::uint8_t staged = version >= 2 ? in.u8() : 0;
  std::shared_ptr<raft::StagedSnapshot> snapshot;
  if (staged == 1) {
    snapshot = std::make_shared<raft::StagedSnapshot>();
    snapshot->from = raft::NodeId(in.u64());
    snapshot->term = in.u64();
    snapshot->transfer = in.u64();
    snapshot->next = in.u64();
    auto target = take_base(in);
    if (!in.ok()) return malformed();
    if (!target) return target.error();
    snapshot->base = std::move(*target);
    record.staged = snapshot;
  }
  if (version >= kBareVersion) record.bare_to = in.u64();
  if (version >= kTermsVersion) {
    auto terms = raft::TermStarts::decode(in);
    if (!terms) return malformed();
    record.terms = std::move(*terms);
  }
  if (version >= kPartialVersion) {
    record.log_end = in.u64();
    record.detached_to = in.u64();
    if (snapshot) snapshot->held_to = in.u64();
    if (record.log_end > record.detached_to) return malformed();
  }
  if (!in.ok() || !in.at_end() || staged > 1 || record.log_uid == 0) return malformed();
  return record;
}

namespace {

struct BatchStage final : RowStage {
  BatchStage(storage::GroupUid uid, std::size_t rows) : log_uid(uid), rows_max(rows) {
    constexpr std::size_t kOtherWrites = 16'384;  // of the turn that adopts the stage
    batch.reserve(rows + kOtherWrites);
  }
  void put(std::string_view key, std::string value) override { BatchRows(batch, log_uid).put(key, std::move(value)); }
  void erase(std::string_view key) override { BatchRows(batch, log_uid).erase(key); }
  bool is_full() const override { return batch.ops().size() >= rows_max; }

  storage::WriteBatch batch;
  storage::GroupUid log_uid;
  std::size_t rows_max;
};

}  // namespace

std::unique_ptr<RowStage> BatchRows::make_stage(std::size_t rows) { return std::make_unique<BatchStage>(uid_, rows); }

/// The batch has no write to the same rows, so the stage can go in front of it.
void BatchRows::adopt(RowStage& stage) {
  auto& staged = dynamic_cast<BatchStage&>(stage);
  WARREN_ASSERT(staged.log_uid == uid_);
  std::swap(batch_, staged.batch);
  batch_.append(std::move(staged.batch));
}

void BatchRows::put(std::string_view key, std::string value) {
  batch_.put(Keyspace::queue_state, row_key(uid_, key), std::move(value));
}

void BatchRows::erase(std::string_view key) {
  batch_.erase(Keyspace::queue_state, row_key(uid_, key));
}

Result<void> StoredRows::each(const Visit& visit) const {
  auto rows = store_.scan(Keyspace::queue_state, be64(uid_), end_key(uid_));
  if (!rows) return rows.error();
  for (; (*rows)->valid(); (*rows)->next()) {
    if (auto done = visit((*rows)->key().substr(8), (*rows)->value()); !done) return done;
  }
  return (*rows)->status();
}

Result<raft::Slice> StoredRows::entry(raft::Index index) const {
  auto entry = read_entry(store_, uid_, index, bare_to_);
  if (!entry) return entry.error();
  return std::move(entry->body);
}

Result<std::optional<raft::Slice>> read_log_row(const storage::Store& store, std::string_view key, storage::BodyCache* bodies) {
  if (bodies != nullptr) {
    auto parts = bodies->source()->get_parts(key);
    if (!parts) return parts.error();
    if (!*parts) return std::optional<raft::Slice>();
    if ((*parts)->body == 0) return std::optional(raft::Slice::of(std::move((*parts)->head)));
    if (auto body = bodies->read(**parts); body.bytes)
      return std::optional(with_named_tail(std::move((*parts)->head), body.name, std::move(body.bytes)));
  }
  auto found = store.get(Keyspace::log, key);
  if (!found) return found.error();
  return *found ? std::optional(raft::Slice::of(std::move(**found))) : std::nullopt;
}

Result<raft::Entry> entry_of_row(raft::Index index, raft::Slice row, raft::Index bare_to) {
  if (index <= bare_to) return raft::Entry{index, kBareTerm, raft::EntryKind::data, std::move(row)};
  auto entry = raft::decode_stored_entry(index, row.bytes, std::move(row.owner));
  if (entry) entry->body.tail = row.tail;
  return entry;
}

Error missing_entry() { return make_error(Errc::corruption, "log: an entry that must exist is not there"); }

Result<raft::Entry> read_entry(const storage::Store& store, storage::GroupUid uid,
                               raft::Index index, raft::Index bare_to, storage::BodyCache* bodies) {
  auto found = read_log_row(store, storage::log_key(uid, index), bodies);
  if (!found) return found.error();
  if (!*found) return missing_entry();
  return entry_of_row(index, std::move(**found), bare_to);
}

void put_entry(storage::WriteBatch& batch, storage::GroupUid uid, const raft::Entry& entry, raft::Index bare_to) {
  const raft::Slice& body = entry.body;
  std::string head = entry.index <= bare_to ? std::string() : raft::encode_entry_head(entry);
  if (!body.tail.empty()) head.append(body.bytes);
  batch.put_shared(Keyspace::log, storage::log_key(uid, entry.index), std::move(head),
                   body.tail.empty() ? body.bytes : body.tail, body.owner);
}

Result<void> scan_log(const storage::Store& store, const GroupRecord& record, raft::Index after,
                      const std::function<Result<void>(raft::Entry)>& visit) {
  if (after >= record.log_limit()) return {};
  auto rows = store.scan(Keyspace::log, storage::log_key(record.log_uid, after + 1), end_key(record.log_uid));
  if (!rows) return rows.error();
  raft::Index expected = after + 1;
  for (; (*rows)->valid(); (*rows)->next(), ++expected) {
    std::string_view key = (*rows)->key();
    if (key.size() != 16 || load_be<std::uint64_t>(key.data() + 8) != expected) {
      return make_error(Errc::corruption, "log: a gap behind the checkpoint");
    }
    auto entry = entry_of_row(expected, raft::Slice::of(std::string((*rows)->value())), record.bare_to);
    if (!entry) return entry.error();
    if (auto done = visit(std::move(*entry)); !done || expected == record.log_limit()) return done;
  }
  return (*rows)->status();
}

Result<void> erase_rows(const storage::Store& store, storage::GroupUid uid,
                        storage::WriteBatch& batch) {
  auto rows = store.scan(Keyspace::queue_state, be64(uid), end_key(uid));
  if (!rows) return rows.error();
  for (; (*rows)->valid(); (*rows)->next()) {
    batch.erase(Keyspace::queue_state, std::string((*rows)->key()));
  }
  auto status = (*rows)->status();
  return !status && status.error().code == Errc::corruption ? Result<void>() : status;
}

Result<void> erase_orphans(storage::Store& store, const std::vector<storage::GroupUid>& used,
                           storage::WriteBatch& batch) {
  storage::GroupUid at = kLocalUid;
  std::uint64_t damaged = 0;
  while (at >= kLocalUid) {  // not past the last uid
    auto rows = store.scan(Keyspace::queue_state, be64(at), "");
    if (!rows) return rows.error();
    if (!(*rows)->valid()) {
      // Local uids follow each other, so counting on leads past damaged rows.
      constexpr std::uint64_t kDamagedUidsMax = 4'096;
      auto status = (*rows)->status();
      if (status || status.error().code != Errc::corruption) return status;
      if (++damaged > kDamagedUidsMax) return {};
      ++at;
      continue;
    }
    if ((*rows)->key().size() < 8) return make_error(Errc::corruption, "row: malformed key");
    auto uid = load_be<std::uint64_t>((*rows)->key().data());
    if (!std::binary_search(used.begin(), used.end(), uid)) {
      store.retire(uid);
      if (auto erased = erase_rows(store, uid, batch); !erased) return erased;
    }
    at = uid + 1;
  }
  return {};
}

raft::Index LiveEntries::next(raft::Index index) const {
  raft::Index in_range = std::max(index, from) <= to ? std::max(index, from) : 0;
  if (const raft::Index in_set = set ? set->next(index) : 0; in_set != 0) in_range = std::min(in_range, in_set);
  if (!some) return in_range;
  const auto at = std::lower_bound(some->begin(), some->end(), index);
  if (at == some->end()) return in_range;
  return in_range == 0 ? *at : std::min(*at, in_range);
}

std::shared_ptr<const LiveEntries> live_entries(const StateMachine& machine, raft::Index applied) {
  std::vector<raft::Index> some = machine.live();
  const raft::Index from = machine.live_from();
  if (some.empty() && from > applied) return nullptr;
  LiveEntries live;
  if (!some.empty()) live.some = std::make_shared<const std::vector<raft::Index>>(std::move(some));
  if (from <= applied) live.from = from, live.to = applied, live.set = machine.live_set();
  return std::make_shared<const LiveEntries>(std::move(live));
}

bool is_among_rows(std::string_view position) { return position.empty() || position.front() == kRowsPhase; }

std::string position_of_first_row() { return {kRowsPhase}; }

Result<SnapshotPiece> read_piece(const storage::Store& store, storage::GroupUid uid,
                                 const SavedRows* saved, const LiveEntries& live, raft::Index held_to, std::string_view position,
                                 std::size_t max_bytes, raft::Index bare_to, storage::BodyCache* bodies) {
  PieceText piece;
  ByteWriter out(piece.bytes);
  // One row may be larger than a piece should be, and then is a piece by itself.
  auto full = [&](std::size_t more) { return !piece.bytes.empty() && piece.bytes.size() + more > max_bytes; };
  std::string_view rest = position.empty() ? position : position.substr(1);
  const auto takes_row = [&](std::string_view key, std::string_view value) {
    if (full(8 + key.size() + value.size())) return false;
    out.u8(kRowsPhase);
    out.str32(key);
    out.str32(value);
    store.row_done(value.size());  // A piece that is read again must be the same, so it never ends early.
    return true;
  };
  if (is_among_rows(position) && saved != nullptr) {
    for (auto row = saved->lower_bound(rest); row != saved->end(); ++row)
      if (!takes_row(row->first, row->second)) return piece.finish(kRowsPhase + row->first);
  } else if (is_among_rows(position)) {
    auto rows = store.scan(Keyspace::queue_state, row_key(uid, rest), end_key(uid));
    if (!rows) return rows.error();
    for (; (*rows)->valid(); (*rows)->next())
      if (const std::string_view key = (*rows)->key().substr(8); !takes_row(key, (*rows)->value()))
        return piece.finish(kRowsPhase + std::string(key));
    if (auto status = (*rows)->status(); !status) return status.error();
  }
  raft::Index from = !is_among_rows(position) && rest.size() == 8 ? load_be<std::uint64_t>(rest.data()) : 0;
  for (raft::Index at = live.next(std::max(from, held_to + 1)); at != 0; at = live.next(at + 1)) {
    auto found = read_log_row(store, storage::log_key(uid, at), bodies);
    if (!found && found.error().code != Errc::corruption) return found.error();
    if (!found || !*found) return SnapshotPiece{{}, {}, at};
    const raft::Slice& row = **found;
    store.row_done(row.size());
    const std::string head = at <= bare_to ? raft::encode_entry_head({at, kBareTerm, raft::EntryKind::data, {}}) : "";
    if (full(head.size() + row.size())) return piece.finish(kEntriesPhase + be64(at));
    out.u8(kEntriesPhase);
    out.str32(be64(at));
    out.u32(static_cast<std::uint32_t>(head.size() + row.size()));
    piece.bytes.append(head).append(row.bytes);
    if (const storage::NamedBody* body = storage::named_end(row.owner, row.tail))
      piece.bodies.push_back({body->name, piece.bytes.size(), row.tail.size()});
    piece.bytes.append(row.tail);
  }
  return piece.finish({});
}

Result<void> write_piece(std::string_view body, const std::shared_ptr<const void>& owner,
                         storage::GroupUid uid, storage::WriteBatch& batch) {
  ByteReader in(body);
  while (in.ok() && !in.at_end()) {
    auto phase = static_cast<char>(in.u8());
    std::string_view key = in.str32();
    std::string_view value = in.str32();
    bool is_entry = phase == kEntriesPhase && key.size() == 8;
    if (!in.ok() || !(phase == kRowsPhase || is_entry)) {
      return make_error(Errc::corruption, "snapshot piece: malformed");
    }
    if (is_entry) {
      if (!raft::decode_stored_entry(0, value, nullptr)) {
        return make_error(Errc::corruption, "snapshot piece: malformed entry");
      }
      batch.put_shared(Keyspace::log, storage::log_key(uid, load_be<std::uint64_t>(key.data())),
                       "", value, owner);
    } else {
      batch.put_shared(Keyspace::queue_state, row_key(uid, key), "", value, owner);
    }
  }
  return {};
}

}  // namespace warren::replica
