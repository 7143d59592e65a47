#pragma once
// Answers which entries still need a shared body. Owner: the open database. Any thread may call.

#include <rocksdb/db.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <set>
#include <vector>

#include "base/result.h"
#include "storage/api/scrub.h"
#include "storage/disc/bodies/shared_body.h"
#include "storage/disc/floor_table.h"

namespace warren::storage {

class BodyUsers {
 public:
  /// Before attach() is called, an entry without a floor counts as live.
  /// Requires: the arguments outlive every flush and compaction.
  void attach(rocksdb::DB& db, rocksdb::ColumnFamilyHandle& log, rocksdb::ColumnFamilyHandle& own);

  /// Until end_writing(), the bodies from number `first` on are live, although their entries have
  /// not been written yet.
  void begin_writing(std::uint64_t first) { writing_from_ = first; }
  void end_writing() { writing_from_ = kNoBody; }
  bool is_being_written(std::uint64_t body) const { return body >= writing_from_; }
  /// Until unpin_all(), this named body is live, although its next user has not been written yet.
  void pin(std::uint64_t body);
  void unpin_all();

  bool is_live(BodyUser user, const FloorSnapshot& floors) const;
  /// Returns the first user of a named body for which `accepts` is true, or nullopt if there is
  /// none. Errors: io.
  Result<std::optional<BodyUser>> first_recorded_user(
      std::uint64_t body, const std::function<bool(BodyUser)>& accepts) const;

  /// Returns one log entry that uses the body and may still be read, or nullopt if the body is
  /// dead. Bodies with the same live groups get the same keeper.
  std::optional<BodyUser> keeper(const SharedBody& body, const FloorSnapshot& floors) const;

  /// Reads the whole log, and adds the entries whose bodies are in `lost` to `users`. `go_on`
  /// returns false to stop the scan. Requires: attach().
  rocksdb::Status find_users(const std::vector<LostRows>& lost, const std::function<bool()>& go_on,
                             std::vector<LostRows>& users) const;

 private:
  static constexpr std::uint64_t kNoBody = ~std::uint64_t{0};

  rocksdb::ColumnFamilyHandle* log_{nullptr};
  rocksdb::ColumnFamilyHandle* own_{nullptr};
  std::atomic<rocksdb::DB*> db_{nullptr};  // set after the handles
  std::atomic<std::uint64_t> writing_from_{kNoBody};
  mutable std::mutex pins_mutex_;
  std::set<std::uint64_t> pins_;
};

/// Whether the range holds shared bodies, and no entries of a group.
bool is_body_range(const LostRows& rows);

}  // namespace warren::storage
