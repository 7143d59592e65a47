#pragma once
// Gives memory and space back when nobody writes any more: a backlog that stands would otherwise stay in
// the write buffers, and a drained one in its table files.
// Owner: DiscStore, which stops it before the database closes.

#include "base/log.h"
#include "storage/disc/bodies/body_family.h"
#include "storage/disc/body_tables.h"
#include "storage/disc/floor_table.h"
#include "storage/disc/log_files.h"
#include "storage/disc/room.h"
#include "storage/disc/table_census.h"
#include "storage/disc/watch.h"

#include <rocksdb/db.h>

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

namespace warren::storage {

/// Whether the log holds a row of this group, dead or alive. Moves `log`.
bool has_rows(rocksdb::Iterator& log, GroupUid uid);

/// Compacts the log files of which more than half is dead, one span at a time on a thread of its
/// own; the filter skips the dead rows without reading them. Bound: what it writes is less than
/// what it frees, except for a purge, which rewrites an old file that has any dead row.
class Reclaimer {
 public:
  /// All of them outlive this.
  struct Links {
    rocksdb::DB& db;
    std::vector<rocksdb::ColumnFamilyHandle*> families;  ///< by keyspace, then the store's own
    const BodyFamily& bodies;
    FloorTable& floors;
    LogFiles& log_files;
    std::shared_ptr<Room> room;  ///< may be null
    Watch& watch;
    Logger& log;
    const BodyUsers& body_users;
  };
  struct Times {
    std::chrono::milliseconds round, idle, floors_wait, purge_age;
  };
  Reclaimer(Links links, Times times);
  ~Reclaimer();
  Reclaimer(const Reclaimer&) = delete;
  Reclaimer& operator=(const Reclaimer&) = delete;

  /// One round, on the caller's thread; returns how many files were rewritten or deleted.
  std::size_t run_once();
  /// Writes the buffers to files if hardly anything came since the last call and it is worth it: for the memory, or
  /// for the write-ahead files that hold the same rows.
  bool flush_if_idle();
  /// Retired groups of which no row is left anywhere, since the last call: nobody needs to know of them any more.
  std::vector<GroupUid> take_gone();
  /// Gives up a compaction that runs; idempotent.
  void stop();

 private:
  struct File {
    std::string smallest;
    std::string largest;
    std::uint64_t live_bytes;  ///< about
    std::string name{};
    int level{0};
    bool is_rewritten_alone{false};  ///< its span has many live rows in other files
  };
  void run();
  bool is_tight() const { return links_.room && links_.room->is_tight(); }
  void ask_for_floors();
  bool holds_old_logs() const;
  /// `busy`: one of them is being compacted, and what that leaves may be mostly dead, too, or purges remain.
  std::vector<File> files_to_rewrite(bool& busy);
  bool needs_purge(const rocksdb::SstFileMetaData& file, const FloorSnapshot& floors) const;
  std::uint64_t dead_body_bytes(const std::string& file, const FloorSnapshot& floors) const;
  std::size_t reclaim_bodies(ReclaimRound round);
  void reclaim_bodies_early();
  /// False when the round should end.
  bool note_outcome(const rocksdb::Status& status);
  rocksdb::Status compact(rocksdb::ColumnFamilyHandle& family, const File& file);
  void learn_files();
  void forget_gone();

  const Links links_;
  const Times times_;
  rocksdb::DB& db_;
  rocksdb::ColumnFamilyHandle& family_;  // the log's
  FloorTable& floors_;

  std::mutex work_mutex_;  // one round at a time
  std::map<std::string, std::vector<GroupRows>> census_;  // by file name; under work_mutex_
  std::map<std::string, std::vector<GroupRows>> keepers_;  // the same for shared bodies
  std::map<std::string, ByteSample> samples_;              // the same
  BodyTables body_tables_;                                // under work_mutex_
  std::uint64_t table_bytes_seen_{0};  // under work_mutex_: all that had been flushed when bodies were last reclaimed
  std::uint64_t seen_changes_{0};                         // under work_mutex_
  std::uint64_t seen_bytes_{0}, flushed_bytes_{0};  // under work_mutex_: of LogFiles, at the last look and the last flush
  std::chrono::steady_clock::time_point examined_at_;     // under work_mutex_: the last look at all files
  std::uint64_t asked_at_{0};    // under work_mutex_: last batch when floors were asked for
  std::uint64_t flushed_at_{0};  // under work_mutex_: last batch when all buffers were written

  std::mutex gone_mutex_;
  std::vector<GroupUid> gone_;  // under gone_mutex_

  std::mutex mutex_;
  std::condition_variable wake_;
  std::atomic<bool> stopping_{false};
  std::thread thread_;
};

}  // namespace warren::storage
