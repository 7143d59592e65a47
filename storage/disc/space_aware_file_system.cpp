#include "storage/disc/space_aware_file_system.h"

#include <algorithm>
#include <utility>

namespace warren::storage {
namespace {

constexpr std::uint64_t kStep = 1u << 20;

thread_local std::uint64_t compacts_bytes = 0;

/// A file that allocates the blocks for each write beforehand, because an append that fails halfway
/// cannot be undone.
class RoomFile final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  /// `sure` is the number of bytes of the file that are already allocated.
  RoomFile(std::unique_ptr<rocksdb::FSWritableFile> file, std::shared_ptr<Room> room,
           std::uint64_t sure = 0)
      : FSWritableFileOwnerWrapper(std::move(file)), room_(std::move(room)), sure_(sure) {}

  void PrepareWrite(std::size_t offset, std::size_t size, const rocksdb::IOOptions& options,
                    rocksdb::IODebugContext* debug) override {
    target()->PrepareWrite(offset, size, options, debug);
    if (offset + size <= sure_) return;
    std::size_t in_one = 0, last = 0;
    target()->GetPreallocationStatus(&in_one, &last);
    // Files that are truncated on closing may allocate more than they need.
    const std::size_t wanted = in_one == 0 ? size : std::max<std::size_t>(size, kStep);
    auto status = target()->Allocate(offset, wanted, options, debug);
    while (status.IsNoSpace() && room_->make(wanted))
      status = target()->Allocate(offset, wanted, options, debug);
    // The file system cannot preallocate. Either there is space, or the write will fail.
    if (!status.ok() && !status.IsNoSpace()) room_->await(wanted);
    sure_ = offset + wanted;
  }

 private:
  std::shared_ptr<Room> room_;
  std::uint64_t sure_;
};

}  // namespace

void SpaceAwareFileSystem::next_table_compacts(std::uint64_t bytes) { compacts_bytes = bytes; }

rocksdb::IOStatus SpaceAwareFileSystem::NewWritableFile(
    const std::string& name, const rocksdb::FileOptions& options,
    std::unique_ptr<rocksdb::FSWritableFile>* result, rocksdb::IODebugContext* debug) {
  const std::uint64_t bytes = name.ends_with(".sst") ? std::exchange(compacts_bytes, 0) : 0;
  if (bytes > 0) {
    if (!room_->can_spare(bytes)) return rocksdb::IOStatus::NoSpace("no room for a compaction");
    return target()->NewWritableFile(name, options, result, debug);
  }
  auto status = target()->NewWritableFile(name, options, result, debug);
  while (status.IsNoSpace() && room_->make(kStep))
    status = target()->NewWritableFile(name, options, result, debug);
  if (status.ok()) *result = std::make_unique<RoomFile>(std::move(*result), room_);
  return status;
}

rocksdb::IOStatus SpaceAwareFileSystem::ReuseWritableFile(
    const std::string& name, const std::string& old, const rocksdb::FileOptions& options,
    std::unique_ptr<rocksdb::FSWritableFile>* result, rocksdb::IODebugContext* debug) {
  std::uint64_t size = 0;
  if (!target()->GetFileSize(old, options.io_options, &size, debug).ok()) size = 0;
  auto status = target()->ReuseWritableFile(name, old, options, result, debug);
  if (status.ok()) *result = std::make_unique<RoomFile>(std::move(*result), room_, size);
  return status;
}

}  // namespace warren::storage
