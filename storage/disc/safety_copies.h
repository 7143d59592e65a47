#pragma once
// Keeps the vital bytes of a store's files a second time, and writes them back into a file that is
// damaged. Owner: the open database. Any thread may call.

#include <rocksdb/listener.h>
#include <rocksdb/status.h>

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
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
  /// Requires: the database is not open yet.
  void restore_all();
  /// Answers whether the table was damaged and has its vital bytes back.
  bool restore_table(const std::string& path);
  /// The same for the table that a failure names. Answers whether the read is worth another try.
  bool restore_table_of(const rocksdb::Status& status);
  /// Makes the copy of a table unless it has a sound one.
  void protect_table(const std::string& path);
  /// Requires: the database is closed.
  void protect_manifest();

  /// Whether copies are made: they are wanted, and the disc has room.
  bool active() const { return vital_group_ && !(room_ && room_->is_tight()); }
  /// How many files were restored since the store was opened.
  std::uint64_t restored() const { return restored_.load(); }

  void OnTableFileCreationStarted(const rocksdb::TableFileCreationBriefInfo& info) override;
  void OnTableFileCreated(const rocksdb::TableFileCreationInfo& info) override;
  void OnTableFileDeleted(const rocksdb::TableFileDeletionInfo& info) override;

 private:
  void restore_manifest(const std::string& name);
  std::string current_manifest() const;
  bool note_restored(const std::string& path, const Result<void>& outcome);

  const std::string directory_;
  const std::optional<GroupUid> vital_group_;
  const std::shared_ptr<Room> room_;  // may be null
  Logger& log_;
  std::atomic<std::uint64_t> restored_{0};
};

}  // namespace warren::storage
