#pragma once
// Preallocates a write-ahead log file by writing zeros where the next batches will go. Overwriting
// the zeros changes neither the file's size nor its extents, which halves the time of a sync on a
// journalling file system. Owner: LogFiles.

#include <rocksdb/file_system.h>

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>

namespace warren::storage {

/// Thread safety: one thread appends, another prepares.
/// Invariants: zeros are written only from `ready_` on, and nothing is appended beyond it without
/// the mutex.
class WalPreallocator {
 public:
  /// `ready` is the size of a reused file, or 0 for a new one.
  WalPreallocator(const std::string& path, std::uint64_t ready);
  ~WalPreallocator();
  WalPreallocator(const WalPreallocator&) = delete;
  WalPreallocator& operator=(const WalPreallocator&) = delete;

  /// The next `bytes` are about to be appended.
  void append(std::uint64_t bytes);
  /// Writes as many zeros as the appends until the next call may need, estimated from the
  /// `recent_bytes` that went to this file and its predecessors since the last call. A failure is
  /// ignored: the file then grows with each batch.
  void prepare(std::uint64_t recent_bytes);
  /// Called before the file is truncated to the appended size.
  void end();
  /// Syncs all that has been appended. Returns false if the disc reports a failure.
  bool sync() const;
  bool is_empty() const { return written_.load(std::memory_order_relaxed) == 0; }

 private:
  /// Returns false if the file takes no more zeros.
  bool write_zeros(std::uint64_t upto);

  std::atomic<std::uint64_t> written_{0}, ready_;
  const int fd_;
  std::mutex mutex_;
  bool ended_;  ///< under mutex_
};

/// Wraps the log file that RocksDB writes, and reports each append to WalPreallocator.
class PreparedLog final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  PreparedLog(std::unique_ptr<rocksdb::FSWritableFile> file, std::shared_ptr<WalPreallocator> ahead)
      : FSWritableFileOwnerWrapper(std::move(file)), ahead_(std::move(ahead)) {}
  ~PreparedLog() override { ahead_->end(); }

  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           rocksdb::IODebugContext* debug) override {
    ahead_->append(data.size());
    return target()->Append(data, options, debug);
  }
  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           const rocksdb::DataVerificationInfo& check,
                           rocksdb::IODebugContext* debug) override {
    ahead_->append(data.size());
    return target()->Append(data, options, check, debug);
  }
  rocksdb::IOStatus Close(const rocksdb::IOOptions& options,
                          rocksdb::IODebugContext* debug) override {
    ahead_->end();
    return target()->Close(options, debug);
  }

 private:
  std::shared_ptr<WalPreallocator> ahead_;
};

}  // namespace warren::storage
