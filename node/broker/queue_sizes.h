#pragma once
// Measures the queues of this node whose contents have changed, and adds up the stored bytes, the
// messages and the consumers of each virtual host. An idle queue costs nothing.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "cluster/metadata/types.h"
#include "node/queues/queue/queue_api.h"

namespace warren::broker {

class Broker;
class ServedQueue;

struct VhostCounts {
  std::uint64_t ready{0}, unacked{0}, consumers{0};
  bool operator==(const VhostCounts&) const = default;
};

/// Owner: PublishHolds.
class QueueSizes {
 public:
  using ByVhost = std::map<std::string, std::uint64_t, std::less<>>;
  using Measured = std::function<void(metadata::QueueUid, QueueSize)>;

  explicit QueueSizes(Broker& broker) : broker_(broker) {}

  /// The queue, or this node's copy of it, has changed, appeared or gone.
  void changed(metadata::QueueUid queue) { changed_.insert(queue); }
  /// Measures a bounded number of changed queues. Returns true if the pass over them is unfinished.
  bool measure_some(const Measured& measured);
  /// The consumers of the queues that were measured since the previous call.
  std::size_t take_visited_consumers() { return std::exchange(visited_consumers_, 0); }
  /// The stored bytes of the queues that this node serves. Copies on other nodes do not count.
  const ByVhost& by_vhost() const { return by_vhost_; }

  /// Counts a few of the queues above `after` that may have changed since they were measured, and
  /// advances `after`. Returns false after the last; counts_of() is then exact.
  bool recount_some(metadata::QueueUid& after);
  VhostCounts counts_of(std::string_view vhost) const;

 private:
  using CountsByVhost = std::map<std::string, VhostCounts, std::less<>>;
  struct Share {
    ByVhost::iterator vhost;  ///< unless `bytes` is 0
    std::uint64_t bytes{0};
    CountsByVhost::iterator counted_in;  ///< unless `counts` are 0
    VhostCounts counts;
  };

  QueueSize measure(metadata::QueueUid queue);
  QueueStats add_share(const ServedQueue& queue);
  void remove_share(metadata::QueueUid queue);

  Broker& broker_;
  std::set<metadata::QueueUid> changed_;
  std::set<metadata::QueueUid> unreporting_;  // the queues that do not report each change
  metadata::QueueUid measured_to_{0};
  std::size_t visited_consumers_{0};
  ByVhost by_vhost_;                            // no sum is 0
  CountsByVhost counts_;                        // no sum is 0
  std::map<metadata::QueueUid, Share> shares_;  // no share is 0
};

}  // namespace warren::broker
