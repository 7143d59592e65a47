#pragma once
// Finds the links that delay messages so much that no promise of fault tolerance may rest on them.
// Unlike a demotion, this does not depend on a comparison with the other links. Pure.

#include <map>
#include <utility>
#include <vector>

#include "cluster/replica/health/diagnosis.h"

namespace warren::replica {

class LinkStalls {
 public:
  /// A link stalls if its sustained delay reaches this value.
  static constexpr Millis kStallMs = 500;
  /// Whether the finding describes a link or a network that stalls now.
  static bool is_stall(const Finding& finding);

  void update(const ClusterVitals& cluster, Millis now);
  void forget(raft::NodeId node);
  /// A stall replaces a milder finding about the same link or network.
  void add_to(std::vector<Finding>& findings) const;

 private:
  struct Stall {
    Finding finding;
    Millis until{0};
  };

  std::map<std::pair<raft::NodeId, raft::NodeId>, Stall> stalls_;
};

}  // namespace warren::replica
