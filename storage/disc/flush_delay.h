#pragma once
// Holds the flush of full log buffers back while their messages are on their way to consumers, so
// that they die in memory. Owner: RocksDB, which calls it on the thread that flushes.

#include <rocksdb/listener.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <utility>

namespace warren::storage {

/// A window of 16 messages of 1 MiB is half of what one flush takes. Flushed at once, those bodies
/// would be copied, compressed, checksummed and written, and be dead a moment later.
class FlushDelay final : public rocksdb::EventListener {
 public:
  /// `written` answers how many bytes the store has taken so far.
  FlushDelay(std::uint64_t buffer_bytes, std::function<std::uint64_t()> written)
      : buffer_bytes_(buffer_bytes), written_(std::move(written)) {}

  /// A flush of two full buffers has put so many bytes into its table.
  void note_kept(std::uint64_t bytes);
  /// Whether the next such flush waits.
  bool delays() const { return delayed_flushes_ > 0; }

  void OnFlushBegin(rocksdb::DB* db, const rocksdb::FlushJobInfo& info) override;
  void OnFlushCompleted(rocksdb::DB* db, const rocksdb::FlushJobInfo& info) override;

 private:
  const std::uint64_t buffer_bytes_;
  const std::function<std::uint64_t()> written_;
  std::atomic<int> delayed_flushes_{0};  // that are still to come
};

}  // namespace warren::storage
