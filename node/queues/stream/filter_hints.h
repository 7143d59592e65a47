#pragma once
// Remembers which filter values the chunks of a stream have, once a reader with a filter has opened
// them. Other such readers then pass chunks without reading them. Pure.

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>

#include "node/queues/queue/memory/memory_budget.h"
#include "node/queues/stream/chunk_walk.h"
#include "node/queues/stream/stream_index.h"

namespace warren::broker {

/// A hint is a Bloom filter of 32 bits. A chunk without a hint may have any value.
/// Owner: a StreamReaders. Memory: about 300 KiB at most, which count towards the budget.
class FilterHints {
 public:
  /// Both outlive this object.
  FilterHints(const StreamIndex& index, MemoryBudget& budget) : index_(index), budget_(budget) {}
  ~FilterHints() { clear(); }
  FilterHints(const FilterHints&) = delete;
  FilterHints& operator=(const FilterHints&) = delete;

  /// Requires: the entry is committed.
  void learn(LogIndex entry, const CachedChunk& chunk);
  /// Whether the filter surely selects nothing of the chunk.
  bool rules_out(LogIndex entry, const StreamFilter& filter) const;
  /// As StreamIndex::following, but passes chunks of which the filter selects nothing. It never
  /// passes the last chunk up to `committed`, so that a reader's position reaches the end.
  LogIndex following(LogIndex entry, const StreamFilter& filter, LogIndex committed) const;
  void clear();
  /// Forgets all hints if the node's queues are over their budget.
  void yield_memory();
  std::size_t memory_bytes() const { return pages_.size() * kPageBytes; }

 private:
  static constexpr LogIndex kPageEntries = 64;
  using Page = std::array<std::uint32_t, kPageEntries>;
  static constexpr std::size_t kPageBytes = sizeof(Page) + 64;  // with the node of the map

  const StreamIndex& index_;
  MemoryBudget& budget_;
  std::map<LogIndex, Page> pages_;  ///< by entry / kPageEntries
};

}  // namespace warren::broker
