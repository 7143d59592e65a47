#pragma once
// The newest entries of one log, kept for sending and applying without reading the store.

#include "base/lazy_container.h"
#include "cluster/raft/mutant.h"
#include "cluster/raft/types.h"

#include <algorithm>
#include <cstdint>
#include <vector>

namespace warren::replica {

/// A contiguous run of entries. Bounded by the owner through evict().
class LogCache {
 public:
  /// `all_bytes` adds up the caches of a node, and outlives this one.
  explicit LogCache(std::uint64_t& all_bytes) : all_bytes_(all_bytes) {}
  ~LogCache() { clear(); }
  LogCache(const LogCache&) = delete;
  LogCache& operator=(const LogCache&) = delete;

  /// Requires: follows the last entry held, or nothing is held.
  void append(const raft::Entry& entry) {
    if (!entries_.empty() && entry.index != entries_.back().index + 1) {
      if (WARREN_MUTANT(14) && entry.index <= entries_.back().index) return;
      clear();
    }
    bytes_ += entry.bytes();
    all_bytes_ += entry.bytes();
    entries_.push_back(entry);
  }
  void truncate(raft::Index from) {
    if (WARREN_MUTANT(14)) return;
    while (!entries_.empty() && entries_.back().index >= from) {
      subtract(entries_.back().bytes());
      entries_.pop_back();
    }
  }
  void clear() {
    entries_.clear();
    subtract(bytes_);
  }
  /// Lets go of entries up to `upto` while more than `keep_bytes` are held.
  void evict(raft::Index upto, std::uint64_t keep_bytes) {
    auto end = entries_.begin();
    for (; end != entries_.end() && end->index <= upto && bytes_ > keep_bytes; ++end) {
      subtract(end->bytes());
    }
    entries_.erase(entries_.begin(), end);
    entries_.rest();
  }
  const raft::Entry* find(raft::Index index) const {
    if (entries_.empty() || index < entries_.front().index || index > entries_.back().index) {
      return nullptr;
    }
    return &(*entries_)[index - entries_.front().index];
  }
  /// The entries up to here, and at most up to `last`, are only in the store.
  raft::Index last_evicted(raft::Index last) const { return entries_.empty() ? last : std::min(last, entries_.front().index - 1); }
  std::uint64_t bytes() const { return bytes_; }

 private:
  void subtract(std::uint64_t bytes) {
    bytes_ -= bytes;
    all_bytes_ -= bytes;
  }

  std::uint64_t& all_bytes_;
  LazyContainer<std::vector<raft::Entry>> entries_;
  std::uint64_t bytes_{0};
};

}  // namespace warren::replica
