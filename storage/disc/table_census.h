#pragma once
// Which log rows each table file holds, by group: written into the file when it is made, read back
// to find the files that are mostly dead. Owner: the collector belongs to RocksDB, the rest to
// Reclaimer.

#include "storage/disc/bodies/byte_sample.h"
#include "storage/disc/body_users.h"
#include "storage/disc/floor_table.h"

#include <rocksdb/table_properties.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace warren::storage {

/// The rows of one group in one file.
struct GroupRows {
  GroupUid uid{};
  std::uint64_t first{};
  std::uint64_t last{};
  std::uint64_t count{};
  std::uint64_t bytes{};
};

/// The property's name in a table file.
inline constexpr const char* kCensusProperty = "warren.groups";
/// The same form for the file's shared bodies. Each is counted as a row of one user that was live
/// when the file was made, its keeper.
inline constexpr const char* kKeepersProperty = "warren.keepers";
/// Present if the keepers are no sample, and each is the only user of its body and has been written.
inline constexpr const char* kExactKeepersProperty = "warren.exact_keepers";
/// Present if the file has an entry whose body is in the family of bodies.
inline constexpr const char* kReferencesProperty = "warren.references";
/// Present if the file was a growing table, whose bodies are not compressed, and compression would shrink it.
inline constexpr const char* kCompressibleProperty = "warren.compressible";
/// The limit below for the keepers in the family of bodies, where every file may have every group.
inline constexpr std::size_t kArrivalKeepersMax = 512;
/// The census of a file with more groups is a sample of about this many.
inline constexpr std::size_t kCensusGroupsMax = 16384;

std::string encode_census(const std::vector<GroupRows>& groups);
/// Nothing when the bytes are not a census.
std::optional<std::vector<GroupRows>> decode_census(std::string_view bytes);

/// Estimates how many of the bytes are dead: rows are taken to be of equal size and, where the
/// floor lies inside the range, evenly spread.
std::uint64_t dead_bytes(const std::vector<GroupRows>& groups, const FloorSnapshot& floors);

/// Whether the rows are more than the live entries of their range.
bool has_dead_rows(const GroupRows& rows, const FloorSnapshot& floors);
/// The census does not say which entries of a keeper's range have bodies, so any dead one counts.
bool may_have_dead_bodies(const GroupRows& keeper, const FloorSnapshot& floors);

/// A cautious estimate of the live part of a file's `bytes`. It is never 0 for a file that has bytes, and is `bytes`
/// for an empty sample.
std::uint64_t sampled_live_bytes(const ByteSample& sample, std::uint64_t bytes, const FloorSnapshot& floors);

/// The properties of a table file that holds these bodies. The second of a pair is the size of the body's row.
rocksdb::UserCollectedProperties census_of_bodies(const FloorTable& floors, const BodyUsers& users,
                                                  std::span<const std::pair<SharedBody, std::uint64_t>> bodies);

class CensusFactory final : public rocksdb::TablePropertiesCollectorFactory {
 public:
  CensusFactory(std::shared_ptr<const FloorTable> floors, std::shared_ptr<const BodyUsers> users)
      : floors_(std::move(floors)), users_(std::move(users)) {}

  rocksdb::TablePropertiesCollector* CreateTablePropertiesCollector(Context context) override;
  const char* Name() const override { return "warren.census_factory"; }

 private:
  std::shared_ptr<const FloorTable> floors_;
  std::shared_ptr<const BodyUsers> users_;
};

}  // namespace warren::storage
