#pragma once
// Manages the free space on a store's disc. A reserve file is kept for when the disc fills up; the
// store then releases it step by step, so that consumers can drain their queues. Once the reserve
// is used up, writers block until space is available. Owner: the app, shared with the store, whose
// files call this class.

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <mutex>
#include <string>

#include "base/log.h"

namespace warren::storage {

/// Thread safety: any thread.
class Room {
 public:
  /// With a `reserve_max` of 0 no reserve is kept. `directory` need not exist yet.
  Room(std::string directory, std::uint64_t reserve_max, Logger& log);
  Room(const Room&) = delete;
  Room& operator=(const Room&) = delete;

  /// Called before a write of `bytes`. Blocks until the disc has space, or returns false if it has
  /// none and waiting is disabled. Queries the file system only once every few MiB.
  bool await(std::uint64_t bytes);
  /// Called after a write has found the disc full. Releases part of the reserve, or waits briefly
  /// for space. Returns false if the reserve is used up and waiting is disabled.
  bool make(std::uint64_t bytes);
  /// Whether `bytes` can be written so that logs and flushes still have room.
  bool can_spare(std::uint64_t bytes) const;

  /// Set when the disc was full, until there is ample room again. The node must write less, and
  /// transfer its leaderships.
  bool is_short() const { return short_.load(std::memory_order_relaxed); }
  /// Free space is below `keep_free`: spare files should be deleted.
  bool is_tight() const { return tight_.load(std::memory_order_relaxed); }
  /// Sets the space that must stay free in addition to the reserve, which is the limit of the disc
  /// alarm.
  void keep_free(std::uint64_t bytes) { keep_free_.store(bytes, std::memory_order_relaxed); }
  /// Restores the reserve as far as free space allows. Call it periodically from a thread that may
  /// block on the disc.
  void refill();
  /// Sets whether writers block once the reserve is used up. This is off initially, so that a store
  /// that is opening or closing fails instead.
  void wait(bool whether);

  std::uint64_t free_bytes() const;
  /// The current size of the reserve.
  std::uint64_t reserve() const;

 private:
  std::uint64_t shrink(std::uint64_t bytes);  // under mutex_; returns the bytes freed

  const std::string directory_;
  const std::string file_;
  const std::uint64_t reserve_max_;
  Logger& log_;
  std::atomic<std::uint64_t> keep_free_;
  std::atomic<bool> short_{false};
  std::atomic<bool> tight_{false};
  std::atomic<std::int64_t> allowed_{0};  // may still be written without asking the system
  mutable std::mutex mutex_;
  std::condition_variable changed_;
  bool waits_{false};  // under mutex_
  bool told_{false};   // under mutex_; the empty reserve has been logged
};

/// The default size of the reserve: a fraction of the file system that holds `directory`, at most
/// 256 MiB.
std::uint64_t default_reserve(const std::string& directory);

/// Releases part of the reserve if the disc is full. Call it at startup before anything is written.
void make_room_to_start(const std::string& directory);

}  // namespace warren::storage
