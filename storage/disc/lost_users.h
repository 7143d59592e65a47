#pragma once
// The log entries whose shared bodies are lost, when they are too many for LostRanges. The list is
// only in memory. The bodies stay in LostRanges, so these entries remain unreadable, and the scrub
// finds them again after an opening. Owner: TableScrub. Any thread may call.

#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>
#include <utility>
#include <vector>

#include "storage/api/scrub.h"

namespace warren::storage {

/// The list has no limit, because a limit would hide losses. A range takes about as much memory as
/// its queue needs for one entry.
class LostUsers {
 public:
  /// Requires: each range lies in the log of one group, and the ranges do not overlap.
  void replace(const std::vector<LostRows>& users);
  /// Removes the entries that the batch has written again.
  void note_written(const WriteBatch& batch);

  void append_to(std::vector<LostRows>& ranges) const;
  /// Grows whenever entries may have been added.
  std::uint64_t additions() const { return additions_.load(); }

 private:
  using Entry = std::pair<GroupUid, std::uint64_t>;

  mutable std::mutex mutex_;
  std::map<Entry, std::uint64_t> ranges_;  // from the first entry to the index after the last
  std::atomic<bool> empty_{true};
  std::atomic<std::uint64_t> additions_{0};
};

}  // namespace warren::storage
