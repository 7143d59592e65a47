#pragma once
// Keeps a second copy of the vital bytes of a store's files, and writes them back into a damaged
// file. Owner: the open database. Any thread may call.

#include <rocksdb/file_system.h>
#include <rocksdb/listener.h>
#include <rocksdb/status.h>

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>

#include "base/log.h"
#include "storage/disc/disc_store.h"

namespace warren::storage {

/// Invariant: a file gets back only the bytes that it had itself. So no older term or vote can
/// take the place of a newer one.
/// A copy that cannot be written is no error: the file is then as safe as it was without one.
class SafetyCopies final : public rocksdb::EventListener {
 public:
  SafetyCopies(const DiscOptions& options, Logger& log);

  /// Restores all files, and deletes the copies of files that are gone.
  /// Tables above `deferred_bytes` are left to restore_deferred(). Requires: the database is not
  /// open yet.
  void restore_all(std::uint64_t deferred_bytes = UINT64_MAX);
  /// Restores a table that restore_all() has left out. Only the first call for a table reads it.
  void restore_deferred(const std::string& path);
  /// Returns whether the table was damaged and its vital bytes have been restored.
  bool restore_table(const std::string& path);
  /// Does the same for the table that `status` names. Returns whether the read should be retried.
  bool restore_table_of(const rocksdb::Status& status);
  /// Makes a safety copy of the table unless an intact one exists.
  void protect_table(const std::string& path);
  /// Requires: the database is closed.
  void protect_manifest();

  /// Whether safety copies are made, which is when they are enabled and the disc has room.
  bool active() const { return vital_group_ && !(room_ && room_->is_tight()); }
  /// How many files were restored since the store was opened.
  std::uint64_t restored() const { return restored_.load(); }

  void OnTableFileCreationStarted(const rocksdb::TableFileCreationBriefInfo& info) override;
  void OnTableFileCreated(const rocksdb::TableFileCreationInfo& info) override;
  void OnTableFileDeleted(const rocksdb::TableFileDeletionInfo& info) override;
  void OnExternalFileIngested(rocksdb::DB* db,
                              const rocksdb::ExternalFileIngestionInfo& info) override;

 private:
  void restore_manifest(const std::string& name);
  std::string current_manifest() const;
  bool note_restored(const std::string& path, const Result<void>& outcome);

  const std::string directory_;
  const std::optional<GroupUid> vital_group_;
  const std::shared_ptr<Room> room_;  // may be null
  Logger& log_;
  std::atomic<std::uint64_t> restored_{0};
  std::mutex deferred_mutex_;  // held during a comparison, so that no other thread reads that table
  std::set<std::string> deferred_;  // file names
};

/// Returns a file system that calls restore_deferred() before it opens a table.
std::shared_ptr<rocksdb::FileSystem> with_deferred_restores(
    const std::shared_ptr<rocksdb::FileSystem>& files, std::shared_ptr<SafetyCopies> copies);

}  // namespace warren::storage
