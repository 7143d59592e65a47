#include "storage/disc/batch_count.h"
#include "storage/disc/disc_store_impl.h"
#include "storage/disc/own_row_filter.h"
#include "storage/disc/rocks_options.h"
#include "storage/disc/runs/table_buffers.h"
#include "storage/disc/space_aware_file_system.h"
#include "storage/disc/table_check.h"
#include "storage/disc/table_ingestion.h"
#include "storage/disc/wal_scan.h"

#include <rocksdb/cache.h>

#include <algorithm>
#include <string>
#include <utility>

namespace warren::storage {
namespace {

/// Looks at the log before RocksDB does; cuts what is unacknowledged or left over from reuse.
Result<WalScan> check_log(const std::string& path, Logger& log) {
  auto scan = scan_wal(path);
  if (!scan) return scan;
  for (const auto& cut : scan->cuts) {
    if (cut.expected) {
      log.debug(LogArea::storage, "cutting the unused end of a log file={} offset={} last_batch={}",
                cut.file, cut.offset, scan->last_number);
    } else {
      log.warning(LogArea::storage,
                  "cutting a torn tail that was never acknowledged file={} offset={} bytes={} last_batch={}",
                  cut.file, cut.offset, cut.bytes, scan->last_number);
    }
  }
  if (auto cut = cut_log(*scan); !cut) return cut.error();
  // The numbers may jump only if RocksDB replays none of the batches that were found.
  if (const auto count = BatchCount::read(path); count.file > scan->last_used_file)
    scan->last_number = std::max(scan->last_number, count.number);
  if (!clear_bases(path)) return make_error(Errc::io, "cannot remove the marks of reused logs in " + path);
  if (!clear_spares(path)) return make_error(Errc::io, "cannot remove the spare logs in " + path);
  return scan;
}

/// On a full disc what the log holds is kept in memory until the floors are known: most of it may be dead, and need
/// not be written to a table. Returns the size of the log's write buffer during the replay.
std::size_t replay_buffer_bytes(const DiscOptions& options, const LogFiles& log_files) {
  constexpr std::uint64_t kBeside = 64u << 20;
  if (!options.room) return options.log_write_buffer_bytes;
  const std::uint64_t logs = log_files.space().bytes + kBeside;
  if (options.room->free_bytes() >= logs) return options.log_write_buffer_bytes;
  return std::max(options.log_write_buffer_bytes, static_cast<std::size_t>(logs));
}

Error open_error(const rocksdb::Status& status, const ChainCheck& chain, const std::string& path) {
  if (!chain.failure().empty()) return make_error(Errc::corruption, chain.failure());
  if (status.IsNoSpace())
    return make_error(Errc::exhausted, "the disc that holds " + path + " is full: free some space (64 MiB will do) and "
                                       "start again; nothing is lost");
  const bool damage = status.IsCorruption() || status.IsInvalidArgument() || status.IsPathNotFound();
  return make_error(damage ? Errc::corruption : Errc::io,
                    "cannot open the store in " + path + ": " + status.ToString());
}

void restore_write_buffers(OpenDatabase& open, std::size_t bytes, Logger& log) {
  for (auto* family : open.bodies.with({open.log()})) {
    const auto set = open.db->SetOptions(family, {{"write_buffer_size", std::to_string(bytes)}});
    if (!set.ok()) log.warning(LogArea::storage, "large write buffers until the next start: {}", set.ToString());
  }
}

}  // namespace

Result<std::unique_ptr<Store>> open_disc_store(DiscOptions options, Logger& log) {
  return open_disc_store_on(nullptr, std::move(options), log);
}

Result<std::unique_ptr<Store>> open_disc_store_on(rocksdb::Env* env, DiscOptions options,
                                                  Logger& log) {
  if (auto made = make_directory(options.path); !made) return made.error();
  auto lock = DirectoryLock::take(options.path);
  if (!lock) return lock.error();
  const auto state = inspect_directory(options.path);
  if (!state) return state.error();
  const auto scan = check_log(options.path, log);
  if (!scan) return scan.error();
  const auto secret = LogSecret::renew(options.path, scan->last_file);

  const std::size_t write_buffer = options.log_write_buffer_bytes;
  auto open = std::make_shared<OpenDatabase>(std::move(*lock), options, log);
  if (auto loaded = open->lost->load(); !loaded) return loaded.error();
  constexpr std::uint64_t kDeferredTableBytes = 4 << 20;  // The start must not take longer with every gigabyte.
  open->copies->restore_all(kDeferredTableBytes);
  auto* machine = env != nullptr ? env : rocksdb::Env::Default();
  open->scrub = std::make_shared<TableScrub>(
      TableScrub::Links{options.path, *machine, *open->lost, *open->copies, *open->body_users, open->health, log},
      options.scrub_interval);
  open->watch = std::make_shared<Watch>(open->health, [&opened = *open](const rocksdb::Status& status) {
    return opened.copies->restore_table_of(status) || opened.scrub->confine_later(status);
  });
  const auto cache = open->cache = make_block_cache(options.block_cache_bytes);
  auto database = database_options(options, *state != DirectoryState::made);
  database.wal_filter = &open->chain;
  database.write_buffer_manager = open->buffer_limit->counter();
  database.listeners.push_back(open->watch);
  database.listeners.push_back(open->copies);
  database.listeners.push_back(open->stall_watch);
  database.info_log = std::make_shared<RocksLog>(log);
  auto files = with_deferred_restores(machine->GetFileSystem(), open->copies);
  files = with_tables_kept_after_failure(files, open->health);
  if (open->room) files = std::make_shared<SpaceAwareFileSystem>(std::move(files), open->room);
  open->log_files = std::make_shared<LogFiles>(std::move(files), options.path, options.spare_log_bytes_max, open->room);
  open->log_files->set_last_number(scan->last_number);
  open->log_files->add_bytes(scan->bytes);
  const std::size_t replay_buffer = replay_buffer_bytes(options, *open->log_files);
  constexpr std::size_t kGrowingTableBytesMax = 32 << 20;
  open->growing = std::make_shared<GrowingTables>(open->log_files, options.path);
  open->table_writer = std::make_unique<TableWriter>(*open->growing, std::min(2 * write_buffer, kGrowingTableBytesMax));
  open->env = rocksdb::NewCompositeEnv(open->log_files);
  database.env = open->env.get();
  // Nobody is asked for floors before the database is open.
  const auto writer_is_stalled = [&opened = *open] { return stalls_writes(*opened.db); };
  auto families = column_families(
      options, std::make_shared<LogFilterFactory>(open->floors, open->body_users, options.floors_wait, writer_is_stalled),
      std::make_shared<CensusFactory>(open->floors, open->body_users), cache,
      make_own_row_filters(open->floors, open->body_users, open->growing));
  auto body_options = body_family_options(families[static_cast<std::size_t>(Keyspace::log)].options, cache);
  const bool has_bodies = BodyFamily::exists(database, options.path);
  if (has_bodies) families.emplace_back(BodyFamily::kName, body_options);
  // The other options must suit the buffer that follows: RocksDB aborts if an arena block is larger than its buffer.
  for (auto& family : families)
    if (BodyFamily::holds_log_rows(family.name)) family.options.write_buffer_size = replay_buffer;
  rocksdb::DB* db = nullptr;
  const auto status =
      rocksdb::DB::Open(database, options.path, families, &open->families, &db);
  if (!status.ok()) return open_error(status, open->chain, options.path);
  open->db.reset(db);
  open->bodies.attach(std::move(body_options), has_bodies ? open->families.back() : nullptr);
  if (has_bodies) open->families.pop_back();
  open->body_users->attach(*db, *open->families[static_cast<std::size_t>(Keyspace::log)], *open->own());
  if (replay_buffer != write_buffer) restore_write_buffers(*open, write_buffer, log);
  if (const std::string noted = noted_damage(options.path); !noted.empty()) {
    log.warning(LogArea::storage, "the store was found damaged ({}): reading all of it", noted);
    if (auto sound = check_tables(*db, open->env.get(), log); !sound) return sound.error();
    if (auto forgotten = forget_damage(options.path); !forgotten) return forgotten.error();
    log.warning(LogArea::storage, "no damage found on disc any more: memory or the way to the disc may be faulty");
  }
  if (*state != DirectoryState::made) {
    if (auto marked = mark_made(options.path); !marked) return marked.error();
  }
  if (auto loaded = open->growing->load(*db, *open->own(), open->bodies.handle()); !loaded) return loaded.error();
  open->handover = std::make_unique<TableHandover>(*open, options);
  open->reclaimer = std::make_unique<Reclaimer>(
      Reclaimer::Links{*db, open->families, open->bodies, *open->floors, *open->log_files, open->room,
                       *open->watch, log, *open->body_users},
      Reclaimer::Times{options.reclaim_interval, options.idle_interval, options.floors_wait, options.purge_age});
  open->scrub->run(*db, [&database = *open] {
    if (database.floors->is_loaded()) (void)database.flush_to_tables(database.families);  // a failure breaks the store
  });
  auto store = std::make_unique<DiscStore>(open, options, log, scan->last_number, scan->last_check, secret);
  if (auto loaded = store->load_retired(); !loaded) return loaded.error();
  if (options.room) options.room->wait(true);
  log.info(LogArea::storage, "store opened path={} log_batches={} log_bytes={}", options.path,
           scan->batches, scan->bytes);
  return std::unique_ptr<Store>(std::move(store));
}

}  // namespace warren::storage
