#pragma once
// The store of a disc node, on RocksDB; this folder is the only one that sees RocksDB.
// Owner: node/main opens it; the committer's thread is the only one that writes.

#include "base/log.h"
#include "storage/api/scrub.h"
#include "storage/api/store.h"
#include "storage/disc/room.h"

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

namespace warren::storage {

/// The offline tools use these sizes. A node derives its own from its memory limit.
struct DiscOptions {
  /// The directory of the store; made when absent. One process at a time.
  std::string path;
  /// Log bytes gathered in memory before they are sealed; two sealed ones are flushed together.
  std::size_t log_write_buffer_bytes{64u << 20};
  /// The write buffers of the other keyspaces. The sizes of the log's table files follow it too.
  std::size_t small_write_buffer_bytes{4u << 20};
  /// All write-ahead files together; bounds the replay after a crash.
  std::uint64_t wal_bytes_max{256u << 20};
  /// Write-ahead files kept to be written over again: a sync then costs a third less. A store that is written to lets go of
  /// many at once, when a family with few rows has written them out: all that `wal_bytes_max` holds, and a few more.
  std::uint64_t spare_log_bytes_max{512u << 20};
  /// Threads for flush and compaction, started when first needed.
  int background_jobs{2};
  std::size_t block_cache_bytes{8u << 20};
  /// Table files held open at a time.
  int open_files_max{256};
  /// How long a flush waits for the floors it asked for (see Store::on_floors_wanted).
  std::chrono::milliseconds floors_wait{250};
  /// How often to look for table files that are mostly dead; 0 = never.
  std::chrono::milliseconds reclaim_interval{15'000};
  /// A table file of the log is rewritten at this age if it has any dead row, and one of bodies at 30 times this age.
  std::chrono::milliseconds purge_age{std::chrono::hours(24)};
  /// Who has written hardly anything for so long gets the memory of the write buffers back.
  std::chrono::milliseconds idle_interval{1'000};
  /// How often all table files are read to find damage; 0 = only when somebody asks.
  std::chrono::milliseconds scrub_interval{0};
  /// When set, the store keeps safety copies of all that it cannot do without, including the log of this group.
  /// It also writes its buffers to table files when it closes, because the write-ahead log has no copy.
  std::optional<GroupUid> vital_group;
  /// What to do on a full disc; null: a full disc breaks the store.
  std::shared_ptr<Room> room;
  /// A write with this many bytes in long bodies puts them into a growing table. By default, the limit follows the
  /// time that a sync takes (TableChoice).
  std::optional<std::size_t> growing_write_bytes;
  /// Called once, from any thread, when the store breaks: the node must stop. Corruption when files are damaged; the
  /// next opening then finds it at once.
  std::function<void(const Error& why)> on_broken;
};

/// Opens or makes the store of a disc node.
/// Errors: conflict when another process holds the directory (the text names it); corruption when
/// data that may have been acknowledged is damaged (the text names file and offset; nothing was
/// changed): set the directory aside and rejoin as a new member; io for all else.
/// After damage was met in use, all table files are read first: that takes as long as it takes, and is logged.
/// Repeat: a torn, unacknowledged tail of the write-ahead log is cut off, logged and then gone.
Result<std::unique_ptr<Store>> open_disc_store(DiscOptions options, Logger& log);

/// From now on, bodies may stay in growing tables, which release 0.8.0 does not read. Does nothing unless it is a disc
/// store. Any thread may call.
void allow_growing_tables(Store& store);

struct StoreMemoryLimits {
  /// Above this size of all write buffers together, a write waits for the flushes, but only briefly.
  std::uint64_t write_buffers{UINT64_MAX};
  /// Above this size, all write buffers are flushed although they are not full.
  std::uint64_t flush_above{UINT64_MAX};
  std::uint64_t cache{0};
};
/// Does nothing unless it is an open disc store. Any thread may call.
void limit_memory(Store& store, const StoreMemoryLimits& limits);

/// The bytes in the write buffers and the cache; 0 unless it is an open disc store. It does not block.
std::uint64_t memory_of(const Store& store);

/// Null unless it is a disc store, or its own scrub like a simulated disc. Lives as long as the store, also after `close`.
Scrub* scrub_of(Store& store);

}  // namespace warren::storage
