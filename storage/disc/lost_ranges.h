#pragma once
// The key ranges of a store whose rows were in damaged blocks, kept in the file LOST_ROWS.
// Owner: the open database. Any thread may call.

#include <atomic>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.h"
#include "storage/api/scrub.h"

namespace warren::storage {

/// Invariant: the file holds at least the ranges that memory holds. After a crash a row may be
/// called lost although it was written again, but never the other way round.
class LostRanges {
 public:
  explicit LostRanges(std::string directory) : directory_(std::move(directory)) {}

  /// Errors: corruption when the file is damaged itself, io.
  Result<void> load();
  /// Durable when it returns. Errors: exhausted beyond kRangesMax, io.
  Result<void> add(const std::vector<LostRows>& ranges);
  /// Drops the ranges of a log that will never be read again.
  void forget_log(GroupUid uid);
  /// Forgets ranges that will never be read again.
  void forget(const std::vector<LostRows>& ranges);

  /// Whether a key in [from, to) is lost. An empty `to` is the end of the keyspace.
  bool overlaps(Keyspace space, std::string_view from, std::string_view to) const;
  bool contains(Keyspace space, std::string_view key) const;
  /// Whether the batch puts or erases a lost row of the log.
  bool replaced_by(const WriteBatch& batch) const;
  /// Removes the rows that the batch replaced from the lost ranges. Requires: the batch is synced.
  void note_replaced(const WriteBatch& batch);

  bool empty() const { return empty_.load(); }
  std::vector<LostRows> all() const;
  std::uint64_t additions() const { return additions_.load(); }

  static constexpr std::size_t kRangesMax = 4096;

 private:
  Result<void> save(const std::vector<LostRows>& ranges) const;

  const std::string directory_;
  std::mutex change_mutex_;  // held while the file is written; readers do not wait for it
  mutable std::mutex mutex_;
  std::vector<LostRows> ranges_;
  std::atomic<bool> empty_{true};
  std::atomic<std::uint64_t> additions_{0};
};

/// The smallest key after `key` that a row of this keyspace can have.
std::string key_behind(Keyspace space, std::string_view key);

}  // namespace warren::storage
