#pragma once
// Keeps the removal of a route behind the dead letters of earlier rejections. A queue routes a dead
// letter one sync after the rejection, and later still if it has many.

#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <vector>

#include "cluster/metadata/catalogue.h"

namespace warren::broker {

class Broker;

/// Owner: the broker's thread.
class RecentRejections {
 public:
  explicit RecentRejections(Broker& broker) : broker_(broker) {}

  /// A client of this node has rejected or returned a delivery of the queue.
  void note(metadata::QueueUid uid) { queues_[uid] = ++notes_; }
  void forget(metadata::QueueUid uid) { queues_.erase(uid); }

  /// The noted queues whose dead letters the commands could take a route from.
  std::vector<metadata::QueueUid> threatened_by(std::span<const metadata::Command> commands);
  /// Calls `done` when these queues have sent the dead letters that they have now, as far as
  /// QueueDebts waits for those. Requires: !uids.empty().
  void await_routing(const std::vector<metadata::QueueUid>& uids,
                     const std::function<void()>& done);

 private:
  Broker& broker_;
  std::map<metadata::QueueUid, std::uint64_t> queues_;  ///< each with the number of its last note
  std::uint64_t notes_{0};
};

}  // namespace warren::broker
