#pragma once
// Writes the parts of a table file whose data blocks hold one body each. Source: RocksDB's
// block-based table format, version 5, which every later release of RocksDB reads. Pure.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "storage/disc/growing/grown_body.h"

namespace warren::storage {

/// The form in which RocksDB stores a CRC-32C, in its log and in its tables.
constexpr std::uint32_t masked_crc(std::uint32_t crc) {
  return ((crc >> 15) | (crc << 17)) + 0xa282ead8U;
}

/// The bytes of a block that precede its row.
std::string block_head(std::uint64_t number, std::size_t row_bytes);
/// The bytes of a block that follow its row. `crc` is the CRC-32C of the head and the row.
std::string block_tail(std::uint32_t crc);
/// Returns nullopt unless the block is intact and holds the body with this number.
std::optional<std::string_view> row_in_block(std::string_view block, std::uint64_t number);

struct TableOwner {
  std::string family;
  std::uint32_t family_id{0};
  std::map<std::string, std::string> properties;  ///< in addition to RocksDB's own
};

/// The index, the properties and the footer, which make an external table file of the blocks of
/// `bodies`. The result belongs at `offset`. Requires: one body or more, ascending.
std::string table_end(std::span<const GrownBody> bodies, std::uint64_t offset, TableOwner owner);

}  // namespace warren::storage
