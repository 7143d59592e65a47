#pragma once
// The deduplication window of a queue's leader: it finds the fingerprints of recent publishes, and
// decides when the copies forget them. Owned by the queue's Deduplicator.

#include <array>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/bound.h"
#include "base/memory/memory_account.h"
#include "node/queues/queue/chunk_ring.h"
#include "node/queues/queue/queue_state.h"

namespace warren::broker {

/// The index has two tables of chains, by content and by message id. Each entry names the previous
/// one of its bucket, so an entry that leaves at the front of the ring needs no search.
class RecentPublishes {
 public:
  explicit RecentPublishes(QueueState& state);

  /// Takes some of the fingerprints that the log has. Returns true when all are known.
  bool load_some();
  bool is_loaded() const { return unloaded_ == 0; }
  bool empty() const { return entries_.empty() && logged_count() == 0; }
  /// The latest equal fingerprint within the window, or null. Requires: is_loaded().
  const codec::Fingerprint* find(const codec::Fingerprint& wanted) const;
  /// Whether the window has a message with this id. `id_rest` has further bits of its hash, which
  /// the log does not store; 0 = unknown.
  bool has_id(std::uint32_t id, std::uint32_t id_rest) const;
  void add(const codec::Fingerprint& fingerprint, std::uint32_t id_rest = 0);
  /// Forgets a bounded number of the fingerprints beyond the window or the memory, here and in the
  /// log. Returns true if more are due. Requires: is_loaded().
  bool trim();
  /// Whether trim() has work.
  bool has_outdated() const;
  std::size_t size() const { return entries_.size(); }

 private:
  static constexpr Bound<std::size_t> kFirstBuckets{"buckets of fingerprints", 32, 1};
  enum Chain : std::uint8_t { kByContent, kById };

  struct Entry {
    codec::Fingerprint fingerprint{};
    std::uint32_t id_rest{0};
    std::array<std::uint32_t, 2> previous{};  ///< the distance in each Chain; 0 = none
  };
  /// Has one more than the id of the latest entry in each Chain; 0 = none.
  using Bucket = std::array<std::uint64_t, 2>;

  template <class Matches>
  const Entry* search(Chain chain, std::uint64_t hash, const Matches& matches) const;
  std::size_t index_bytes() const;
  std::size_t forget_some();
  void resize_table(std::size_t buckets);
  std::size_t logged_count() const;
  Millis window_start() const;
  bool is_over_memory() const;
  void link(std::uint64_t id);
  void trim_log();

  QueueState& state_;
  ChunkRing<Entry> entries_;
  std::vector<Bucket> buckets_;
  std::size_t unloaded_;
  LogIndex forgotten_at_{0};  ///< the last record that makes the copies forget
  MemoryCharge charge_;
};

}  // namespace warren::broker
