#pragma once
// Measures the queues of this node whose contents have changed, and adds up the stored bytes of
// each virtual host. An idle queue costs nothing.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "cluster/metadata/types.h"
#include "node/queues/queue/queue_api.h"

namespace warren::broker {

class Broker;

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

 private:
  struct Share {
    ByVhost::iterator vhost;
    std::uint64_t bytes{0};
  };

  QueueSize measure(metadata::QueueUid queue);
  void remove_share(metadata::QueueUid queue);

  Broker& broker_;
  std::set<metadata::QueueUid> changed_;
  metadata::QueueUid measured_to_{0};
  std::size_t visited_consumers_{0};
  ByVhost by_vhost_;                            // no sum is 0
  std::map<metadata::QueueUid, Share> shares_;  // no share is 0
};

}  // namespace warren::broker
