#include "storage/disc/table_handover.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "storage/disc/open_database.h"
#include "storage/disc/table_ingestion.h"

namespace warren::storage {

TableHandover::TableHandover(OpenDatabase& open, const DiscOptions& options)
    : open_(open), idle_interval_(options.idle_interval), floors_wait_(options.floors_wait) {
  if (options.reclaim_interval.count() > 0) thread_ = std::thread([this] { run(); });
}

void TableHandover::wake() {
  const std::lock_guard lock(mutex_);
  is_woken_ = true;
  wake_.notify_all();
}

void TableHandover::stop() {
  {
    const std::lock_guard lock(mutex_);
    is_stopping_ = true;
  }
  wake_.notify_all();
  if (thread_.joinable()) thread_.join();
}

void TableHandover::run() {
  constexpr int kLooksBeforeRest = 3;
  const auto has_news = [this] { return is_woken_ || is_stopping_; };
  std::uint64_t seen_number = 0;
  int quiet_looks = 0;
  std::unique_lock lock(mutex_);
  while (!open_.health.broken()) {
    if (open_.growing->has_files())
      wake_.wait_for(lock, idle_interval_, has_news);
    else
      wake_.wait(lock, has_news);
    if (is_stopping_) return;
    is_woken_ = false;
    lock.unlock();
    const std::uint64_t number = open_.growing->next_number();
    quiet_looks = std::exchange(seen_number, number) == number ? quiet_looks + 1 : 0;
    look(quiet_looks >= kLooksBeforeRest || is_tight());
    lock.lock();
  }
}

void TableHandover::look(bool is_at_rest) {
  if (is_at_rest) open_.table_writer->finish_if_unused();
  const auto finished = open_.growing->finished();
  const std::uint64_t newest = finished.empty() ? 0 : finished.back()->last();
  // Fresh floors cost a checkpoint of every busy queue, so a table asks for them only once.
  if (!finished.empty() && (std::exchange(asked_for_, newest) != newest || is_at_rest))
    open_.floors->ask_and_wait(floors_wait_);
  (void)settle(is_at_rest ? 0 : kWaitingTables);  // It reports its own failure.
  if (is_at_rest) open_.growing->drop_spares();
}

bool TableHandover::is_tight() const { return open_.room && open_.room->is_tight(); }

/// Each attempt judges the tables anew, because their bodies may die while the disc is full.
rocksdb::Status TableHandover::settle(std::size_t waiting) {
  constexpr std::uint64_t kIndexBytesMax = 1U << 20;
  const std::lock_guard lock(work_mutex_);
  rocksdb::Status status;
  do {
    if (is_tight()) open_.growing->drop_spares();
    status = try_to_settle(waiting);
  } while (status.IsNoSpace() && open_.room && !open_.health.broken() &&
           open_.room->make(kIndexBytesMax));
  // A store that opens or closes does not wait for space, and keeps the table for later.
  if (!status.ok() && !(status.IsNoSpace() && open_.room))
    open_.health.report("hand over a table", status);
  return status;
}

rocksdb::Status TableHandover::try_to_settle(std::size_t waiting) {
  const auto tables = open_.growing->finished();
  if (tables.empty()) return rocksdb::Status::OK();
  // A failed ingestion may have given the oldest table to RocksDB. Only the next opening can tell.
  if (open_.health.has_failed()) return rocksdb::Status::IOError("the store has failed");
  // The floors must be newer than the tables.
  const bool has_floors = open_.floors->is_loaded();
  const FloorSnapshot floors = open_.floors->snapshot();
  const auto is_live = [&](const GrownBody& body) {
    return !has_floors || open_.body_users->keeper(body.users(), floors).has_value();
  };
  const auto weight = [this](const GrowingTables::Table& table) {
    return std::max<std::uint64_t>(1, table.bytes() / open_.table_writer->table_bytes());
  };
  std::uint64_t left = 0;
  for (const auto& table : tables) left += weight(*table);
  for (const auto& table : tables) {
    // The file of such a table may be RocksDB's too, and must not change.
    const bool was_ingested = open_.growing->was_ingested(*table);
    const bool is_needed = !was_ingested && std::ranges::any_of(table->bodies, is_live);
    if (is_needed && left <= waiting) break;
    if (is_needed) {
      if (auto status = ingest_table(open_, *table); !status.ok()) return status;
      open_.growing->note_ingested(*table);
    }
    const bool is_reused = !is_needed && !was_ingested && weight(*table) == 1 && !is_tight();
    if (auto status = open_.growing->remove_oldest(is_reused); !status.ok()) return status;
    left -= weight(*table);
  }
  return rocksdb::Status::OK();
}

rocksdb::Status TableHandover::settle_all() {
  open_.table_writer->finish();
  auto status = settle(0);
  open_.growing->drop_spares();
  return status;
}

}  // namespace warren::storage
