#pragma once
// RocksDB's files on a disc that may be full: a log, a flush and the manifest wait for room (see
// Room) instead of failing; a compaction is turned down, cleans up behind itself and is tried again
// later. Owner: open_disc_store; RocksDB's threads call it.

#include <rocksdb/file_system.h>

#include <cstdint>
#include <memory>
#include <string>

#include "storage/disc/room.h"

namespace warren::storage {

class RoomFiles final : public rocksdb::FileSystemWrapper {
 public:
  RoomFiles(const std::shared_ptr<rocksdb::FileSystem>& base, std::shared_ptr<Room> room)
      : FileSystemWrapper(base), room_(std::move(room)) {}

  const char* Name() const override { return "warren.room_files"; }
  rocksdb::IOStatus NewWritableFile(const std::string& name, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* result,
                                    rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus ReuseWritableFile(const std::string& name, const std::string& old,
                                      const rocksdb::FileOptions& options,
                                      std::unique_ptr<rocksdb::FSWritableFile>* result,
                                      rocksdb::IODebugContext* debug) override;

  /// What this thread writes next is a table of a compaction that may write so many bytes; 0: it is
  /// none.
  static void next_table_compacts(std::uint64_t bytes);

 private:
  std::shared_ptr<Room> room_;
};

}  // namespace warren::storage
