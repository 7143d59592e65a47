#pragma once
// Decides on a thread of its own what becomes of finished growing tables. The file of a table whose
// bodies have all died is reused, and RocksDB takes every other one. Owner: the open database.

#include <rocksdb/status.h>

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <thread>

#include "storage/disc/disc_store.h"
#include "storage/disc/growing/growing_tables.h"

namespace warren::storage {

struct OpenDatabase;

class TableHandover {
 public:
  /// This many finished tables may wait for their consumers. A large one counts as several.
  static constexpr std::size_t kWaitingTables = 4;

  /// Starts no thread if `options.reclaim_interval` is 0.
  TableHandover(OpenDatabase& open, const DiscOptions& options);
  ~TableHandover() { stop(); }
  TableHandover(const TableHandover&) = delete;
  TableHandover& operator=(const TableHandover&) = delete;

  /// Tells the thread that a table has been begun or finished.
  void wake();
  /// Removes the oldest finished tables, until the oldest is live and at most `waiting` are left.
  /// On a full disc it waits like a write. Any other failure breaks the store.
  rocksdb::Status settle(std::size_t waiting);
  /// Leaves neither a growing table nor a spare.
  rocksdb::Status settle_all();
  /// Repeat: does nothing.
  void stop();

 private:
  void run();
  void look(bool is_at_rest);
  rocksdb::Status try_to_settle(std::size_t waiting);
  bool is_tight() const;

  OpenDatabase& open_;
  const std::chrono::milliseconds idle_interval_, floors_wait_;
  std::uint64_t asked_for_{0};  // the last body for which the thread has asked for floors
  std::mutex work_mutex_;       // one thread settles at a time
  std::mutex mutex_;
  std::condition_variable wake_;
  bool is_woken_{false}, is_stopping_{false};  // under mutex_
  std::thread thread_;
};

}  // namespace warren::storage
