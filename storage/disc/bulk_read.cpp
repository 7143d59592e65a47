// DiscStore as a BulkReader.

#include <algorithm>
#include <array>
#include <string>

#include "storage/disc/disc_store_impl.h"
#include "storage/disc/shared_body.h"

namespace warren::storage {
namespace {

constexpr std::size_t kBulkRowsMax = 32;  // RocksDB looks up this many keys together

void read_bulk_part(OpenDatabase& open, GroupUid uid, std::span<const std::uint64_t> indexes,
                    const BulkReader::Visit& visit) {
  std::array<std::string, kBulkRowsMax> keys;
  std::array<rocksdb::Slice, kBulkRowsMax> key_slices;
  std::array<rocksdb::PinnableSlice, kBulkRowsMax> rows;
  std::array<rocksdb::Status, kBulkRowsMax> statuses;
  for (std::size_t i = 0; i < indexes.size(); ++i) {
    keys[i] = log_key(uid, indexes[i]);
    key_slices[i] = keys[i];
  }
  rocksdb::ReadOptions options;
  options.fill_cache = false;  // The caller keeps the rows for as long as they are needed.
  open.db->MultiGet(options, open.families[static_cast<std::size_t>(Keyspace::log)], indexes.size(),
                    key_slices.data(), rows.data(), statuses.data());
  const auto failed = [](const auto& status) { return !status.ok() && !status.IsNotFound(); };
  if (std::ranges::any_of(statuses, failed)) return;
  for (std::size_t i = 0; i < indexes.size(); ++i) {
    const std::string_view row(rows[i].data(), rows[i].size());
    // This check follows the read, because a block is emptied only after its rows count as lost.
    if (!statuses[i].ok() || open.lost->contains(Keyspace::log, keys[i])) continue;
    if (!decode_reference(row)) visit(indexes[i], row);
  }
}

}  // namespace

void DiscStore::read_log_rows(GroupUid uid, std::span<const std::uint64_t> indexes,
                              const Visit& visit) const {
  const auto open = usable();
  for (std::size_t at = 0; open && at < indexes.size(); at += kBulkRowsMax)
    read_bulk_part(**open, uid, indexes.subspan(at, std::min(kBulkRowsMax, indexes.size() - at)),
                   visit);
}

}  // namespace warren::storage
