#pragma once
// A RocksDB file system for a disc that may be full. Writes of the log, flushes and the manifest
// wait for space (see Room) instead of failing. A compaction is refused, removes its output and is
// retried later. Owner: open_disc_store; RocksDB's threads call it.

#include <rocksdb/file_system.h>

#include <cstdint>
#include <memory>
#include <string>

#include "storage/disc/room.h"

namespace warren::storage {

class SpaceAwareFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  SpaceAwareFileSystem(const std::shared_ptr<rocksdb::FileSystem>& base, std::shared_ptr<Room> room)
      : FileSystemWrapper(base), room_(std::move(room)) {}

  const char* Name() const override { return "warren.room_files"; }
  rocksdb::IOStatus NewWritableFile(const std::string& name, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* result,
                                    rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus ReuseWritableFile(const std::string& name, const std::string& old,
                                      const rocksdb::FileOptions& options,
                                      std::unique_ptr<rocksdb::FSWritableFile>* result,
                                      rocksdb::IODebugContext* debug) override;

  /// Declares that the next table this thread writes belongs to a compaction of up to `bytes`
  /// bytes. 0 means that it does not belong to a compaction.
  static void next_table_compacts(std::uint64_t bytes);

 private:
  std::shared_ptr<Room> room_;
};

}  // namespace warren::storage
