#include "storage/disc/rocks_options.h"

#include "base/crc32c.h"
#include "base/plumbing/crc32c_combine.h"
#include "storage/disc/bodies/compression_probe.h"
#include "storage/disc/table_census.h"

#include <rocksdb/slice_transform.h>
#include <rocksdb/sst_partitioner.h>
#include <rocksdb/table.h>
#include <rocksdb/version.h>

#include <algorithm>

namespace warren::storage {
namespace {

constexpr std::size_t kMiB = 1u << 20;

std::shared_ptr<rocksdb::TableFactory> table_format(const std::shared_ptr<rocksdb::Cache>& cache,
                                                    std::size_t block_size, int index_restarts = 1) {
  rocksdb::BlockBasedTableOptions table;
  table.block_cache = cache;
  table.block_size = block_size;
  table.index_block_restart_interval = index_restarts;
  table.cache_index_and_filter_blocks = true;  // bounded by the cache, not by the number of files
  table.format_version = 5;  // later libraries default to formats that RocksDB 7.8 cannot read
  table.checksum = rocksdb::kCRC32c;
  return std::shared_ptr<rocksdb::TableFactory>(rocksdb::NewBlockBasedTableFactory(table));
}

rocksdb::ColumnFamilyOptions small_family(const std::shared_ptr<rocksdb::Cache>& cache,
                                          std::size_t write_buffer) {
  rocksdb::ColumnFamilyOptions out;
  out.write_buffer_size = write_buffer;
  out.max_write_buffer_number = 4;
  out.target_file_size_base = 32 * kMiB;
  out.level_compaction_dynamic_level_bytes = false;  // The default has changed in RocksDB 8.4.
  out.compression = rocksdb::kNoCompression;
  out.table_factory = table_format(cache, 8 * 1024);
  // A stopped write is a stopped node (and 7.8 can forget to schedule the compaction that would
  // end it, rocksdb#10257): triggers far away.
  out.level0_slowdown_writes_trigger = 64;
  out.level0_stop_writes_trigger = 128;
  out.soft_pending_compaction_bytes_limit = 0;
  out.hard_pending_compaction_bytes_limit = 0;
  return out;
}

/// A group's record, whose key is one letter and its uid, is written again with each of its appends.
/// So are the rows of the store's history, whose keys are shorter.
rocksdb::ColumnFamilyOptions hard_state_family(const std::shared_ptr<rocksdb::Cache>& cache,
                                               std::size_t write_buffer) {
  auto out = small_family(cache, write_buffer);
  out.memtable_insert_with_hint_prefix_extractor.reset(rocksdb::NewCappedPrefixTransform(9));
  return out;
}

/// The only numerous rows are those about named bodies and the places of bodies in growing tables.
rocksdb::ColumnFamilyOptions own_family(std::shared_ptr<rocksdb::CompactionFilterFactory> filter,
                                        const std::shared_ptr<rocksdb::Cache>& cache, std::size_t write_buffer) {
  auto out = small_family(cache, write_buffer);
  out.compaction_filter_factory = std::move(filter);
  out.periodic_compaction_seconds = 24 * 3600;
  return out;
}

rocksdb::ColumnFamilyOptions log_family(const DiscOptions& options,
                                        std::shared_ptr<LogFilterFactory> filter,
                                        std::shared_ptr<CensusFactory> census,
                                        const std::shared_ptr<rocksdb::Cache>& cache) {
  auto out = small_family(cache, options.log_write_buffer_bytes);
  // Two sealed buffers are flushed as one: what the second one's checkpoints declare dead in the
  // first never reaches a file.
  out.min_write_buffer_number_to_merge = 2;
  // Six more take the writes while a flush waits for floors: 96 MiB, a good third of a second.
  out.max_write_buffer_number = 8;
  // Large blocks have huge pages (node/main/allocator.cpp). With small ones, new pages were half of what
  // a durable message of 1 KiB costs.
  out.arena_block_size = std::min(options.log_write_buffer_bytes / 2, 8 * kMiB);
  // A compaction keeps the index of its table in memory. 64 and 512 MiB on a node with much memory.
  out.target_file_size_base = 16 * options.small_write_buffer_bytes;
  out.max_bytes_for_level_base = 128 * options.small_write_buffer_bytes;
  out.level0_file_num_compaction_trigger = 8;
  // From the first level on: the disc takes fewer bytes, and what it takes is what a stream waits for.
  out.compression_per_level = {rocksdb::kLZ4Compression, rocksdb::kLZ4Compression};
  out.compaction_filter_factory = std::move(filter);
  out.table_properties_collector_factories.push_back(std::move(census));
  // RocksDB would rewrite every old file. The Reclaimer takes only those with dead rows.
  out.periodic_compaction_seconds = 0;
  out.ttl = 0;
  out.prefix_extractor.reset(rocksdb::NewFixedPrefixTransform(8));
  // An entry lies next to its group's last one, so the search for its place begins there.
  out.memtable_insert_with_hint_prefix_extractor = out.prefix_extractor;
  out.table_factory = table_format(cache, 32 * 1024);
  return out;
}

}  // namespace

rocksdb::DBOptions database_options(const DiscOptions& options, bool fresh) {
  rocksdb::DBOptions out;
  // Only for a directory in which no store was ever completed: a missing file must not become an
  // empty store.
  out.create_if_missing = fresh;
  out.create_missing_column_families = fresh;

  // Recovery. The default mode drops acknowledged batches without a word.
  out.wal_recovery_mode = rocksdb::WALRecoveryMode::kTolerateCorruptedTailRecords;
  out.avoid_flush_during_recovery = true;
  out.avoid_flush_during_shutdown = true;
  out.recycle_log_file_num = 0;                   // cannot be told from damage
  out.track_and_verify_wals_in_manifest = false;  // blocks opening without cause before 7.10
  out.paranoid_checks = true;
  out.max_bgerror_resume_count = 0;  // any background error ends the node
  out.atomic_flush = false;
  out.manual_wal_flush = false;
#if ROCKSDB_MAJOR * 100 + ROCKSDB_MINOR >= 805
  // A file whose damaged block was emptied has fewer rows than its properties say.
  out.compaction_verify_record_count = false;
#endif

  // One writer: no write groups, no second queue, nothing to yield to.
  out.allow_concurrent_memtable_write = false;
  out.enable_write_thread_adaptive_yield = false;
  out.two_write_queues = false;
  out.unordered_write = false;
  out.enable_pipelined_write = false;

  out.max_total_wal_size = options.wal_bytes_max;
  // A table goes to the disc in steps, each of which waits for the one before. Otherwise a sync of
  // the log would stand in the device's queue behind a whole table.
  out.bytes_per_sync = kMiB;
  out.strict_bytes_per_sync = true;
  out.max_background_jobs = options.background_jobs;
  out.max_subcompactions = 1;
  out.avoid_unnecessary_blocking_io = true;

  // An idle node is small and quiet, and opening does not read the tables.
  out.max_open_files = options.open_files_max;
  out.max_file_opening_threads = 1;
  out.skip_stats_update_on_db_open = true;
  out.skip_checking_sst_file_sizes_on_db_open = true;
  out.stats_dump_period_sec = 0;
  out.stats_persist_period_sec = 0;
  out.max_manifest_file_size = 16 * kMiB;
  return out;
}

std::vector<rocksdb::ColumnFamilyDescriptor> column_families(
    const DiscOptions& options, std::shared_ptr<LogFilterFactory> log_filter,
    std::shared_ptr<CensusFactory> census, const std::shared_ptr<rocksdb::Cache>& cache,
    std::shared_ptr<rocksdb::CompactionFilterFactory> own_filter) {
  const std::size_t small = options.small_write_buffer_bytes;
  return {
      {"hs", hard_state_family(cache, small)},
      {"log", log_family(options, std::move(log_filter), std::move(census), cache)},
      {"qs", small_family(cache, 2 * small)},
      {"meta", small_family(cache, small)},
      {rocksdb::kDefaultColumnFamilyName, own_family(std::move(own_filter), cache, small)},
  };
}

rocksdb::ColumnFamilyOptions body_family_options(rocksdb::ColumnFamilyOptions log,
                                                 const std::shared_ptr<rocksdb::Cache>& cache) {
  auto out = std::move(log);
  // Keys only ascend, so a new file overlaps no other. RocksDB moves it to the last level unread.
  out.num_levels = 2;
  out.level0_file_num_compaction_trigger = 1;
  // The bodies of growing tables ascend in a range of their own, which differs in the ninth byte of the key.
  out.sst_partitioner_factory = rocksdb::NewSstPartitionerFixedPrefixFactory(9);
  // Such files do not slow reads while they wait for the compaction thread.
  out.level0_slowdown_writes_trigger = out.level0_stop_writes_trigger = 1 << 20;
  // Neighbours may belong to other queues, so a read has less use for a large block.
  out.table_factory = table_format(cache, 16 * 1024, 16);
  return out;
}

}  // namespace warren::storage

// RocksDB's own function of this name, which it calls through the dynamic linker: ours takes its
// place in this program. Debian builds RocksDB without the CRC instruction, and then the checksum
// is the largest single cost of a write (0.6 of 1.8 CPU-seconds per GB). Same result, same format;
// where the library is linked otherwise, its own function stays in use and nothing changes.
namespace rocksdb::crc32c {
__attribute__((visibility("default"))) std::uint32_t Extend(std::uint32_t crc, const char* data,
                                                            std::size_t n);
std::uint32_t Extend(std::uint32_t crc, const char* data, std::size_t n) {
  return warren::crc32c(crc, {data, n});
}
// Each record of the write-ahead log needs this once. RocksDB's own takes 3,600 instructions.
__attribute__((visibility("default"))) std::uint32_t Crc32cCombine(std::uint32_t first, std::uint32_t second,
                                                                   std::size_t second_size);
std::uint32_t Crc32cCombine(std::uint32_t first, std::uint32_t second, std::size_t second_size) {
  return warren::combine_crc32c(first, second, second_size);
}
}  // namespace rocksdb::crc32c

// RocksDB has no option that decides about compression block by block. It calls this function of LZ4
// through the dynamic linker, and stores a block uncompressed when the function fails.
extern "C" {
__attribute__((visibility("default"))) int LZ4_compress_fast_continue(void* stream, const char* from,
                                                                      char* to, int size, int capacity,
                                                                      int acceleration);
int LZ4_compress_fast_continue(void* stream, const char* from, char* to, int size, int capacity,
                               int acceleration) {
  return warren::storage::compress_if_worthwhile(stream, from, to, size, capacity, acceleration);
}
}
