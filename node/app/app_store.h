#pragma once
// Opens and closes the app's storage: the store on disc or in memory, the threads that write and
// read it, the reserve of disc space, and the area for paged-out messages.

#include <cstdint>
#include <functional>
#include <memory>

#include "base/log.h"
#include "base/result.h"
#include "cluster/metadata/types.h"

namespace warren::broker {
class Queue;
class QueuePages;
}  // namespace warren::broker
namespace warren::config {
struct MemorySizes;
struct Settings;
}  // namespace warren::config
namespace warren::storage {
class Committer;
class Room;
class Store;
class ThreadReader;
}  // namespace warren::storage

namespace warren::server {

class Loop;
class PageArea;

/// Owner: the app, on the loop's thread. Order: open(), stop_writing(), close(); the last two may
/// also follow an open() that failed.
class AppStore {
 public:
  struct Links {
    Loop& loop;
    Logger& log;
    std::function<void(const Error&)> on_broken;  ///< called on any thread
    /// Null if the queue is gone.
    std::function<std::shared_ptr<broker::Queue>(metadata::QueueUid)> queue;
    std::function<bool()> disk_alarm;
  };

  AppStore();
  ~AppStore();

  /// With `ram`, everything stays in memory. Errors: those of the store and of the page area.
  Result<void> open(const config::Settings& settings, const config::MemorySizes& sizes, bool ram,
                    Links links);
  /// From now on, the event loop leaves the reads of a disc to other threads.
  void begin_serving();
  /// Stops the reader and the committer. A write that waits for disc space gives up.
  void stop_writing();
  void close();

  /// See storage::allow_growing_tables.
  void allow_growing_tables();
  /// In an alarm, the store gives back what it can spare.
  void limit_memory(const config::MemorySizes& sizes, bool in_alarm);
  /// The memory of the write buffers and the cache.
  std::uint64_t memory_bytes() const;

  storage::Store& store() const { return *store_; }
  storage::Committer& committer() const { return *committer_; }
  /// Null on a RAM node.
  storage::Room* room() const { return room_.get(); }
  /// Null on a RAM node.
  broker::QueuePages* pages() const;

 private:
  std::shared_ptr<storage::Room> room_;
  std::unique_ptr<storage::Store> store_;
  std::unique_ptr<storage::Committer> committer_;
  std::unique_ptr<storage::ThreadReader> reader_;
  std::shared_ptr<PageArea> pages_;
};

}  // namespace warren::server
