#include "storage/disc/growing/table_format.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/varint.h"

namespace warren::storage {
namespace {

using SortedRows = std::map<std::string, std::string>;

/// The type of compression, and the checksum.
constexpr std::size_t kTrailerBytes = 5;
constexpr std::size_t kInternalKeyBytes = 24;

template <class Int>
std::string little_endian(Int value) {
  std::string bytes(sizeof value, '\0');
  store_be(bytes.data(), value);
  std::ranges::reverse(bytes);
  return bytes;
}

std::string as_varint(std::uint64_t value) {
  std::string bytes;
  put_varint(bytes, value);
  return bytes;
}

std::string block_handle(std::uint64_t offset, std::uint64_t size_with_trailer) {
  return as_varint(offset) + as_varint(size_with_trailer - kTrailerBytes);
}

/// `crc` covers the block, which is not compressed.
std::string block_trailer(std::uint32_t crc) {
  const std::string type(1, '\0');
  return type + little_endian(masked_crc(crc32c(crc, type)));
}

/// A row shares the beginning of its key with the one before it, except at a restart point.
std::string block_of(const SortedRows& rows) {
  constexpr std::size_t kRowsPerRestart = 16;
  std::string block, restarts;
  std::string_view previous;
  std::size_t count = 0;
  for (const auto& [key, value] : rows) {
    if (count++ % kRowsPerRestart == 0) {
      restarts += little_endian(static_cast<std::uint32_t>(block.size()));
      previous = {};
    }
    const auto shared =
        static_cast<std::size_t>(std::ranges::mismatch(key, previous).in1 - key.begin());
    block += as_varint(shared) + as_varint(key.size() - shared) + as_varint(value.size());
    block.append(key, shared).append(value);
    previous = key;
  }
  block += restarts + little_endian(static_cast<std::uint32_t>(restarts.size() / 4));
  return block + block_trailer(crc32c(0, block));
}

std::string table_footer(const std::string& meta_index, const std::string& index) {
  constexpr char kCrc32c = 1;
  constexpr std::size_t kHandlesEnd = 41;
  constexpr std::uint32_t kFormatVersion = 5;
  constexpr std::uint64_t kMagic = 0x88e2'41b7'85f4'cff7;
  std::string footer = kCrc32c + meta_index + index;
  footer.resize(kHandlesEnd);
  return footer + little_endian(kFormatVersion) + little_endian(kMagic);
}

}  // namespace

/// The key ends with the type "value" and the sequence number 0, as in every external file.
std::string block_head(std::uint64_t number, std::size_t row_bytes) {
  return as_varint(0) + as_varint(kInternalKeyBytes) + as_varint(row_bytes) +
         log_key(kBodyGroup, number) + little_endian<std::uint64_t>(1);
}

std::string block_tail(std::uint32_t crc) {
  const std::string restarts = little_endian<std::uint32_t>(0) + little_endian<std::uint32_t>(1);
  return restarts + block_trailer(crc32c(crc, restarts));
}

std::optional<std::string_view> row_in_block(std::string_view block, std::uint64_t number) {
  ByteReader in(block);
  in.bytes(2);  // the lengths of the key
  const std::uint64_t row_bytes = take_varint(in);
  in.bytes(kInternalKeyBytes);
  const std::string_view row = in.bytes(row_bytes);
  if (!in.ok() || !block.starts_with(block_head(number, row_bytes))) return std::nullopt;
  const std::size_t row_end = block.size() - in.remaining();
  if (block.substr(row_end) != block_tail(crc32c(0, block.substr(0, row_end)))) return std::nullopt;
  return row;
}

std::string table_end(std::span<const GrownBody> bodies, std::uint64_t offset, TableOwner owner) {
  SortedRows places;
  std::uint64_t body_bytes = 0;
  for (const GrownBody& body : bodies) {
    places.emplace(log_key(kBodyGroup, body.number), block_handle(body.offset, body.size));
    body_bytes += body.size;
  }
  const std::string index = block_of(places);
  owner.properties.insert({
      {"rocksdb.column.family.id", as_varint(owner.family_id)},
      {"rocksdb.column.family.name", owner.family},
      {"rocksdb.comparator", "leveldb.BytewiseComparator"},
      // Only a block in this format can take the place of a large damaged one (damaged_blocks.cpp).
      {"rocksdb.compression", "LZ4"},
      {"rocksdb.data.size", as_varint(offset)},
      {"rocksdb.external_sst_file.global_seqno", little_endian<std::uint64_t>(0)},
      {"rocksdb.external_sst_file.version", little_endian<std::uint32_t>(2)},
      {"rocksdb.index.key.is.user.key", as_varint(1)},
      {"rocksdb.index.size", as_varint(index.size())},
      {"rocksdb.num.data.blocks", as_varint(bodies.size())},
      {"rocksdb.num.entries", as_varint(bodies.size())},
      {"rocksdb.raw.key.size", as_varint(bodies.size() * kInternalKeyBytes)},
      {"rocksdb.raw.value.size", as_varint(body_bytes - bodies.size() * kInternalKeyBytes)},
  });
  const std::string properties = block_of(owner.properties);
  const std::uint64_t properties_at = offset + index.size();
  const std::string meta_index =
      block_of({{"rocksdb.properties", block_handle(properties_at, properties.size())}});
  return index + properties + meta_index +
         table_footer(block_handle(properties_at + properties.size(), meta_index.size()),
                      block_handle(offset, index.size()));
}

}  // namespace warren::storage
