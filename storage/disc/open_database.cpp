#include "storage/disc/open_database.h"

#include <utility>

#include "storage/disc/pacing/flush.h"

namespace warren::storage {

Error lost_row(const std::string& doing) {
  return make_error(Errc::corruption, doing + ": a row was in a damaged block");
}

OpenDatabase::~OpenDatabase() {
  if (db == nullptr) return;
  scrub->stop();
  handover.reset();
  reclaimer.reset();
  stall_watch->stop();
  for (auto* family : bodies.with(families)) db->DestroyColumnFamilyHandle(family);
  families.clear();
  if (db->Close().ok() && !health.broken()) copies->protect_manifest();
}

Result<std::optional<std::string>> OpenDatabase::read_row(Keyspace space, std::string_view key) {
  std::string value;
  rocksdb::PinnableSlice row(&value);
  const auto found = pin_row(space, key, row);
  if (!found) return found.error();
  if (row.IsPinned()) value = row.ToStringView();
  return *found ? std::optional(std::move(value)) : std::nullopt;
}

Result<SplitBytes> OpenDatabase::read_growing(std::string_view key) {
  SplitBytes row;
  const auto number = grown_number(key);
  if (!number) return row;
  if (lost->contains(Keyspace::log, key)) return lost_row("read");
  const auto status = growing->read(*number, row);
  if (status.ok() || status.IsNotFound()) return row;
  if (status.IsCorruption() && scrub->lose_bodies({*number})) return lost_row("read");
  return fail("read", status);
}

Result<bool> OpenDatabase::pin_row(Keyspace space, std::string_view key,
                                   rocksdb::PinnableSlice& row) {
  // RocksDB has a table before it leaves the list of the growing ones.
  auto grown = space == Keyspace::log ? read_growing(key) : SplitBytes();
  if (!grown) return grown.error();
  if (grown->block) {
    const auto release = [](void* block, void*) {
      intrusive_ptr_release(static_cast<Block*>(block));
    };
    row.Reset();
    row.PinSlice(grown->rest, release, grown->block.detach(), nullptr);
    return true;
  }
  auto* family = space == Keyspace::log && is_arrival_key(key)
                     ? body_family()
                     : families[static_cast<std::size_t>(space)];
  const auto read = [&] {
    row.Reset();
    return db->Get(rocksdb::ReadOptions(), family, key, &row);
  };
  auto status = read();
  if (status.IsCorruption()) {
    copies->restore_table_of(status);
    status = read();  // in any case: another thread may have restored the file meanwhile
  }
  // Behind the read: a block is emptied only after its rows are known as lost.
  if (lost->contains(space, key)) return lost_row("read");
  if (status.ok() || status.IsNotFound()) return status.ok();
  const bool of_group = space == Keyspace::log || space == Keyspace::queue_state;
  if (of_group && scrub->confine_later(status)) return lost_row("read");
  return fail("read", status);
}

Result<std::optional<std::string_view>> OpenDatabase::pin_body(std::string_view key,
                                                               std::uint64_t number,
                                                               rocksdb::PinnableSlice& row) {
  const std::string body_key = log_key(kBodyGroup, number);
  const auto found = pin_row(Keyspace::log, body_key, row);
  if (!found) return found.error();
  // A lost body is forgotten once its users are known as lost, which may have happened just now.
  if (!*found && lost->contains(Keyspace::log, key)) return lost_row("read");
  if (!*found) return std::optional<std::string_view>();
  const auto body = decode_body(body_key, row.ToStringView());
  if (!body) return make_error(Errc::corruption, "read: a shared body is malformed");
  return std::optional(body->bytes);
}

Result<std::optional<std::string>> OpenDatabase::resolve(std::string_view key,
                                                         const BodyReference& reference) {
  if (reference.body == 0) return std::optional<std::string>(reference.head);
  std::string whole;
  for (std::uint32_t piece = 0; piece < reference.pieces; ++piece) {
    rocksdb::PinnableSlice row;
    const auto bytes = pin_body(key, reference.body + piece, row);
    if (!bytes) return bytes.error();
    if (!*bytes) return std::optional<std::string>();
    if (piece == 0) {
      whole.reserve(reference.head.size() + (*bytes)->size() * reference.pieces);
      whole.append(reference.head);
    }
    whole.append(**bytes);
  }
  return std::optional<std::string>(std::move(whole));
}

void OpenDatabase::make_room_in_buffers() {
  // A flush begins a new write-ahead file, which must not wait for space on the writer's thread.
  if (!buffer_limit->needs_room() || (room && room->is_short()) || !floors->is_loaded()) return;
  buffer_limit->make_room(*db, bodies.with(families), [this] {
    // Fresh floors would need this thread, so the flush need not wait for them.
    floors->current();
    return !health.broken();
  });
}

Result<void> OpenDatabase::create_body_family() {
  if (room && room->is_short()) return {};
  const auto status = bodies.create(*db);
  if (status.ok()) return {};
  return fail("create the family of bodies", status);
}

Error OpenDatabase::fail(const std::string& doing, const rocksdb::Status& status) {
  health.report(doing, status);
  return health.why();
}

Result<void> OpenDatabase::await_room(std::uint64_t bytes) {
  if (!room || room->await(bytes)) return {};
  health.report("write", rocksdb::Status::NoSpace("the disc is full"));
  return make_error(Errc::io, "the disc is full");
}

rocksdb::Status OpenDatabase::flush_to_tables(
    const std::vector<rocksdb::ColumnFamilyHandle*>& flushed) {
  const auto status = handover->settle_all();
  return status.ok() ? flush(*db, bodies.with(flushed)) : status;
}

}  // namespace warren::storage
