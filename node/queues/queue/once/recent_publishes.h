#pragma once
// The deduplication window of a queue's leader: it finds the fingerprints of recent publishes, and
// decides when the copies forget them. Owned by the queue's Deduplicator.

#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/bound.h"
#include "base/memory/memory_account.h"
#include "node/queues/queue/chunk_ring.h"
#include "node/queues/queue/queue_state.h"

namespace warren::broker {

/// The index is a table of chains, in which each entry names the previous one of its bucket. An
/// entry that leaves at the front of the ring thus needs no search.
class RecentPublishes {
 public:
  explicit RecentPublishes(QueueState& state);

  /// Takes some of the fingerprints that the log has. Returns true when all are known.
  bool load_some();
  bool is_loaded() const { return unloaded_ == 0; }
  bool empty() const { return entries_.empty() && logged_count() == 0; }
  /// The latest equal fingerprint within the window, or null. Requires: is_loaded().
  const codec::Fingerprint* find(const codec::Fingerprint& wanted) const;
  void add(const codec::Fingerprint& fingerprint);
  /// Forgets a bounded number of the fingerprints beyond the window or the memory, here and in the
  /// log. Returns true if more are due. Requires: is_loaded().
  bool trim();
  /// Whether trim() has work.
  bool has_outdated() const;
  std::size_t size() const { return entries_.size(); }

 private:
  /// The leader's two forms, and an allowance for the copies that this node keeps for other
  /// leaders.
  static constexpr std::size_t kChargedBytes = 112;
  static constexpr Bound<std::size_t> kFirstBuckets{"buckets of fingerprints", 256, 1};

  struct Entry {
    codec::Fingerprint fingerprint{};
    std::uint32_t previous{0};  ///< the distance to the previous entry of the bucket; 0 = none
  };

  std::size_t logged_count() const;
  Millis window_start() const;
  bool is_over_memory() const;
  void link(std::uint64_t id);
  void trim_log();

  QueueState& state_;
  ChunkRing<Entry> entries_;
  std::vector<std::uint64_t> buckets_;  ///< one more than the id of the latest entry; 0 = none
  std::size_t unloaded_;
  LogIndex forgotten_at_{0};  ///< the last record that makes the copies forget
  MemoryCharge charge_;
};

}  // namespace warren::broker
