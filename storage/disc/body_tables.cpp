#include "storage/disc/body_tables.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "base/bytes.h"

namespace warren::storage {
namespace {

/// The bytes of a keeper's bodies that may still be read. The result is 0 only if none of them is
/// live, and is all bytes if all of them are live.
std::uint64_t live_body_bytes(const GroupRows& keeper, const FloorSnapshot::Group& group) {
  if (group.retired) return 0;
  if (group.floor.checkpoint < keeper.first) return keeper.bytes;
  const std::uint64_t entries = group.floor.count_live(keeper.first, keeper.last);
  return entries >= keeper.count ? keeper.bytes : entries * (keeper.bytes / keeper.count + 1);
}

}  // namespace

BodyTables::Table BodyTables::read_table(rocksdb::DB& db, rocksdb::ColumnFamilyHandle& family,
                                         const rocksdb::SstFileMetaData& file) {
  Table table;
  table.created_at = file.file_creation_time;
  table.file.first = load_be<std::uint64_t>(file.smallestkey.data() + sizeof(GroupUid));
  table.file.last = load_be<std::uint64_t>(file.largestkey.data() + sizeof(GroupUid));
  const rocksdb::Range range(file.smallestkey, file.largestkey);
  rocksdb::TablePropertiesCollection found;
  if (!db.GetPropertiesOfTablesInRange(&family, &range, 1, &found).ok()) return table;
  for (const auto& [path, properties] : found) {
    const auto& collected = properties->user_collected_properties;
    const auto keepers = collected.find(kKeepersProperty);
    if (!path.ends_with(file.name) || keepers == collected.end()) continue;
    table.keepers = decode_census(keepers->second).value_or(std::vector<GroupRows>());
    table.has_exact_keepers = collected.contains(kExactKeepersProperty);
    table.file.needs_compression = collected.contains(kCompressibleProperty);
    const auto sample = collected.find(kByteSampleProperty);
    table.lacks_sample = sample == collected.end();
    if (!table.lacks_sample) table.sample = decode_byte_sample(sample->second);
  }
  for (const GroupRows& keeper : table.keepers) table.file.bytes += keeper.bytes;
  table.file.earlier_live_bytes = table.file.bytes;
  return table;
}

void BodyTables::refresh(rocksdb::DB& db, rocksdb::ColumnFamilyHandle& family) {
  rocksdb::ColumnFamilyMetaData listed;
  db.GetColumnFamilyMetaData(&family, &listed);
  auto known = std::exchange(tables_, {});
  for (const auto& level : listed.levels)
    for (const auto& file : level.files) {
      Table& table = tables_[file.file_number] = std::move(known[file.file_number]);
      if (table.keepers.empty()) table = read_table(db, family, file);
      table.file.is_busy = file.being_compacted || table.keepers.empty();
      // RocksDB deletes no file of level 0 by its range.
      table.file.is_exact = table.has_exact_keepers && level.level != 0;
    }
}

bool BodyTables::sample_old_files(rocksdb::DB& db, rocksdb::ColumnFamilyHandle& family,
                                  const BodyUsers& users, const FloorSnapshot& floors) {
  int files_left = 4;
  for (auto& [number, table] : tables_) {
    // The census is exact for keepers of a single entry, which all large bodies have.
    const auto is_range = [](const GroupRows& keeper) { return keeper.first != keeper.last; };
    if (!table.lacks_sample || std::ranges::none_of(table.keepers, is_range)) continue;
    if (files_left-- == 0) return true;
    table.lacks_sample = false;
    const std::string end = log_key(kBodyGroup, table.file.last + 1);
    const rocksdb::Slice bound(end);
    rocksdb::ReadOptions read;
    read.total_order_seek = true;
    read.fill_cache = false;
    read.iterate_upper_bound = &bound;
    const std::unique_ptr<rocksdb::Iterator> rows(db.NewIterator(read, &family));
    ByteSampler sampler;
    for (rows->Seek(log_key(kBodyGroup, table.file.first)); rows->Valid(); rows->Next())
      if (const auto body = decode_body(rows->key().ToStringView(), rows->value().ToStringView()))
        sampler.add(users.keeper(*body, floors).value_or(body->user(0)), rows->value().size());
    if (rows->status().ok()) table.sample = sampler.sample();
  }
  return false;
}

ReclaimPlan BodyTables::plan(const FloorSnapshot& floors, const IsGone& is_gone, ReclaimRound round,
                             std::uint64_t purge_before) {
  std::map<GroupUid, bool> gone;
  const auto live_bytes = [&](const GroupRows& keeper) {
    if (const auto* group = floors.find(keeper.uid)) return live_body_bytes(keeper, *group);
    const auto [answer, is_new] = gone.try_emplace(keeper.uid);
    if (is_new) answer->second = is_gone(keeper.uid);
    return answer->second ? 0 : keeper.bytes;
  };
  const auto may_be_dead = [&](const GroupRows& keeper) {
    return may_have_dead_bodies(keeper, floors);
  };
  std::vector<BodyFile> files;
  files.reserve(tables_.size());
  for (auto& [number, table] : tables_) {
    table.file.live_bytes = 0;
    for (const GroupRows& keeper : table.keepers) table.file.live_bytes += live_bytes(keeper);
    table.file.live_bytes =
        std::min(table.file.live_bytes, sampled_live_bytes(table.sample, table.file.bytes, floors));
    table.file.needs_purge =
        table.created_at < purge_before && (table.file.live_bytes < table.file.bytes ||
                                            std::ranges::any_of(table.keepers, may_be_dead));
    files.push_back(table.file);
    if (round != ReclaimRound::cheap) table.file.earlier_live_bytes = table.file.live_bytes;
  }
  std::ranges::sort(files, {}, &BodyFile::first);
  return plan_reclaiming(files, round);
}

}  // namespace warren::storage
