#pragma once
// How many queues each member has, kept with every change: where a new queue goes must not cost a
// look at all of them.

#include <cstddef>
#include <cstdint>
#include <map>

#include "cluster/metadata/types.h"

namespace warren::metadata {

/// Of queues that clients see. Owner: the catalogue.
class QueueShares {
 public:
  using Counts = std::map<std::uint64_t, std::size_t>;  ///< by member; none is 0

  /// Queues that live there, and copies of queues with several.
  const Counts& homes() const { return homes_; }
  const Counts& copies() const { return copies_; }
  /// Queues that are to outlive their nodes, also those that no client sees.
  std::size_t durable() const { return durable_; }

  void add(const QueueDef& queue) { count(queue, 1); }
  void remove(const QueueDef& queue) { count(queue, -1); }
  /// While it lives, the queue may change its places.
  class Change {
   public:
    Change(QueueShares& shares, const QueueDef& queue) : shares_(shares), queue_(queue) {
      shares_.remove(queue_);
    }
    ~Change() { shares_.add(queue_); }
    Change(const Change&) = delete;
    Change& operator=(const Change&) = delete;

   private:
    QueueShares& shares_;
    const QueueDef& queue_;
  };

  bool operator==(const QueueShares&) const = default;

 private:
  static void count(Counts& counts, std::uint64_t member, int by) {
    if ((counts[member] += static_cast<std::size_t>(by)) == 0) counts.erase(member);
  }
  void count(const QueueDef& queue, int by) {
    if (queue.durable && !queue.exclusive) durable_ += static_cast<std::size_t>(by);
    if (queue.delays) return;
    count(homes_, queue.home, by);
    for (const std::uint64_t member : queue.replicas) count(copies_, member, by);
  }

  Counts homes_, copies_;
  std::size_t durable_{0};
};

}  // namespace warren::metadata
