#pragma once
// The place of a body in a growing table, and the row of the store's own column family that
// records it. Pure.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "storage/disc/bodies/shared_body.h"

namespace warren::storage {

/// The bodies of growing tables have the numbers from this one on. Their files therefore never
/// overlap a write buffer, which RocksDB would have to flush before it takes them.
inline constexpr std::uint64_t kFirstGrown = kFirstArrival + kFirstArrival / 2;

/// One body, or one piece of a large body.
struct GrownBody {
  std::uint64_t number{0};
  std::uint64_t table{0};   ///< the number of the table's first body
  std::uint64_t offset{0};  ///< of its block in the file
  std::uint32_t size{0};    ///< of its block, with the trailer
  std::string prefix;       ///< the part of its row that precedes its bytes

  std::uint64_t end() const { return offset + size; }
  /// The users of the body, without its bytes.
  SharedBody users() const;
};

/// Returns nullopt unless this key of Keyspace::log is in the range of the growing tables.
std::optional<std::uint64_t> grown_number(std::string_view key);

std::string place_key(std::uint64_t number);
/// Returns the number of the body, or nullopt for any other key.
std::optional<std::uint64_t> decode_place_key(std::string_view key);
std::string encode_place(const GrownBody& body);
std::optional<GrownBody> decode_place(std::string_view key, std::string_view value);

std::string growing_table_path(const std::string& directory, std::uint64_t table);

}  // namespace warren::storage
