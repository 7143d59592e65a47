#pragma once
// Reads the table files of an open database on a thread of its own, and confines the damage that
// it or any other reader finds to the rows of the damaged blocks. Owner: the open database.

#include <rocksdb/db.h>
#include <rocksdb/env.h>

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <functional>
#include <mutex>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "base/log.h"
#include "storage/api/scrub.h"
#include "storage/disc/body_users.h"
#include "storage/disc/damaged_blocks.h"
#include "storage/disc/lost_ranges.h"
#include "storage/disc/lost_users.h"
#include "storage/disc/safety_copies.h"
#include "storage/disc/watch.h"

namespace warren::storage {

/// Bytes that have a safety copy are restored. Among the other bytes, damage can be contained only
/// in data blocks of the log and of checkpoints. Any other damage breaks the store when a reader
/// needs those bytes; a scrub pass only reports it.
class TableScrub final : public Scrub {
 public:
  struct Links {
    std::string directory;
    rocksdb::Env& env;
    LostRanges& lost;
    SafetyCopies& copies;
    const BodyUsers& body_users;
    Health& health;
    Logger& log;
  };

  /// `interval`: between two passes; 0 = only when asked.
  TableScrub(Links links, std::chrono::milliseconds interval);
  ~TableScrub() override;

  /// Starts the thread. `flush` moves what the write-ahead log holds into tables.
  void run(rocksdb::DB& db, std::function<void()> flush);
  /// Repeat: does nothing.
  void stop();

  /// Reports a read failure. Returns whether the cause is a damaged block, which the scrub thread
  /// then confines.
  bool confine_later(const rocksdb::Status& status);
  /// Confines the damage on the caller's thread, which reads one whole table file. Returns whether
  /// the failed read may be retried.
  bool confine_now(const rocksdb::Status& status);
  /// Marks bodies as lost whose blocks in a growing table are damaged. Errors: as LostRanges::add.
  Result<void> lose_bodies(const std::vector<std::uint64_t>& numbers);
  /// Reports a batch that the store has written.
  void note_written(const WriteBatch& batch) { users_.note_written(batch); }

  std::uint64_t start() override;
  ScrubState state() const override;
  std::vector<LostRows> lost() const override;
  std::uint64_t losses() const override { return links_.lost.additions() + users_.additions(); }

 private:
  void work();
  void pass();
  void confine_suspects();
  Result<void> lose_body_users();
  bool confine_file(const std::string& name);
  Result<void> examine(const rocksdb::LiveFileMetaData& table, const ReadPace& pace);
  void note_confined(std::size_t blocks);
  bool pace(std::uint64_t bytes);
  std::vector<rocksdb::LiveFileMetaData> tables() const;
  bool is_live(const std::string& name) const;
  void save_times();

  const Links links_;
  const std::chrono::milliseconds interval_;
  rocksdb::DB* db_{nullptr};
  std::function<void()> flush_;
  std::mutex confine_mutex_;  // one file is changed at a time
  LostUsers users_;

  mutable std::mutex mutex_;
  std::condition_variable wake_;
  std::atomic<bool> stopping_{false};
  std::set<std::string> suspects_;   // names of table files
  bool bodies_lost_{true};           // bodies may be lost whose users are not yet marked as lost
  bool asked_{false};                // for a pass that has not begun
  bool hurried_{false};              // somebody waits for the running pass
  std::int64_t counted_from_ms_{0};  // wall time; the next pass is due an interval later
  ScrubState state_;

  std::uint64_t unpaced_bytes_{0};  // the thread's own
  std::thread thread_;
};

}  // namespace warren::storage
