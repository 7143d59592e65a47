#pragma once
// Decides when another member is down, and ends the consumers and queues that depended on it.

#include <cstdint>
#include <map>
#include <memory>
#include <set>

#include "base/clock.h"

namespace warren::transport {
class PeerNet;
}

namespace warren::server {

class Node;

/// Owner: the cluster service, on the loop's thread.
class AbsenceWatch {
 public:
  AbsenceWatch(Node& node, const transport::PeerNet& net) : node_(node), net_(net) {}

  /// Call on every tick.
  void tick();
  void app_stopped() { absent_.clear(); }
  bool any_absent() const { return !absent_.empty(); }

 private:
  struct Absence {
    Millis since{0};
    bool given_up{false};       ///< the app was told that the member is down
    bool drop_proposed{false};  ///< the deletion of its transient queues is under way or done
  };

  bool process_ended(std::uint64_t member) const;
  void drop_queues_of(std::uint64_t member);

  Node& node_;
  const transport::PeerNet& net_;
  std::map<std::uint64_t, Absence> absent_;
  std::set<std::uint64_t> seen_;  ///< the other members, as of the last check
  std::shared_ptr<char> alive_{std::make_shared<char>()};
};

}  // namespace warren::server
