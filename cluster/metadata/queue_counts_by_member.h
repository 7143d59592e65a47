#pragma once
// Counts the queues of each member incrementally, so that placing a new queue does not scan all
// queues.

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "cluster/metadata/types.h"

namespace warren::metadata {

/// Whether DropTransient deletes the queue. A node-local queue ends without a command.
inline bool ends_with_its_node(const QueueDef& queue) {
  return (!queue.durable || queue.exclusive) && !queue.own && !queue.moves();
}

/// Counts the queues that are visible to clients. Owner: the catalogue.
class QueueCountsByMember {
 public:
  using Counts = std::map<std::uint64_t, std::size_t>;  ///< by member; a count of 0 has no entry

  /// By member: the queues whose home it is, and the replicas of replicated queues that it holds.
  const Counts& homes() const { return homes_; }
  const Counts& copies() const { return copies_; }
  /// The number of durable, non-exclusive queues, including those hidden from clients.
  std::size_t durable() const { return durable_; }

  using UidsByVhost = std::map<std::string, std::set<QueueUid>>;
  /// Returns the queues that end with this member, and forgets them. They are still counted.
  UidsByVhost take_transient(std::uint64_t home) {
    auto found = transient_.extract(home);
    return found ? std::move(found.mapped()) : UidsByVhost();
  }

  void add(const QueueDef& queue) { count(queue, 1); }
  void remove(const QueueDef& queue) { count(queue, -1); }
  /// A scope guard. The queue's home, replicas and `own` may be changed while the guard exists.
  class Change {
   public:
    Change(QueueCountsByMember& shares, const QueueDef& queue) : shares_(shares), queue_(queue) {
      shares_.remove(queue_);
    }
    ~Change() { shares_.add(queue_); }
    Change(const Change&) = delete;
    Change& operator=(const Change&) = delete;

   private:
    QueueCountsByMember& shares_;
    const QueueDef& queue_;
  };

  bool operator==(const QueueCountsByMember&) const = default;

 private:
  static void count(Counts& counts, std::uint64_t member, int by) {
    if ((counts[member] += static_cast<std::size_t>(by)) == 0) counts.erase(member);
  }
  void count(const QueueDef& queue, int by) {
    if (queue.durable && !queue.exclusive) durable_ += static_cast<std::size_t>(by);
    if (queue.delays) return;
    count(homes_, queue.home, by);
    for (const std::uint64_t member : queue.replicas) count(copies_, member, by);
    if (!ends_with_its_node(queue)) return;
    UidsByVhost& of_home = transient_[queue.home];
    std::set<QueueUid>& uids = of_home[queue.vhost];
    if (by > 0)
      uids.insert(queue.uid);
    else
      uids.erase(queue.uid);
    if (uids.empty()) of_home.erase(queue.vhost);
    if (of_home.empty()) transient_.erase(queue.home);
  }

  std::map<std::uint64_t, UidsByVhost> transient_;  ///< by home
  Counts homes_, copies_;
  std::size_t durable_{0};
};

}  // namespace warren::metadata
