#include "storage/disc/long_body_write.h"

#include <cstdint>
#include <string>

#include "storage/disc/open_database.h"

namespace warren::storage {

LongBodyWrite::~LongBodyWrite() {
  if (!places_.empty()) open_.body_users->end_writing();
}

Result<void> LongBodyWrite::write(std::span<BatchEncoder::Body* const> bodies) {
  const std::uint64_t first = open_.growing->next_number();
  std::vector<TableWriter::Row> rows;
  std::uint64_t bytes = 0;
  for (BatchEncoder::Body* body : bodies) {
    const std::size_t size = body->bytes.size();
    const std::size_t piece = size >= BatchEncoder::kLargeBodyBytes ? kPieceBytes : size;
    body->number = first + rows.size();
    body->pieces = static_cast<std::uint32_t>((size + piece - 1) / piece);
    const std::string prefix = body->row_prefix();
    for (std::size_t at = 0; at < size; at += piece)
      rows.push_back({prefix, body->bytes.substr(at, piece)});
    bytes += size;
  }
  if (auto room = open_.await_room(bytes); !room) return room;
  open_.body_users->begin_writing(first);
  if (const auto status = open_.table_writer->append(rows, places_); !status.ok())
    return open_.fail("write", status);
  // The thread rests while there is no table, and has work when one is finished.
  if (places_.front().offset == 0 || !open_.table_writer->is_open()) open_.handover->wake();
  return {};
}

std::size_t LongBodyWrite::place_bytes() const {
  constexpr std::size_t kRowBytes = 48;
  std::size_t bytes = 0;
  for (const GrownBody& place : places_) bytes += kRowBytes + place.prefix.size();
  return bytes;
}

void LongBodyWrite::add_places(rocksdb::WriteBatch& out) const {
  // This row makes the files of the family overlap. RocksDB would otherwise move them down unread,
  // and the filter would never drop a place.
  if (!places_.empty()) out.Put(open_.own(), place_key(0), rocksdb::Slice());
  for (const GrownBody& place : places_)
    out.Put(open_.own(), place_key(place.number), encode_place(place));
}

}  // namespace warren::storage
