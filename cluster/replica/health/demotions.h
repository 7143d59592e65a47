#pragma once
// Follows the symptoms over time, and decides which nodes are demoted and for how long. Pure.

#include <map>
#include <utility>
#include <vector>

#include "cluster/replica/health/diagnosis.h"

namespace warren::replica {

/// Invariants: 1. fewer than half of the disc nodes are demoted for symptoms of their own; 2. the
/// ends of a slow link are demoted only while no node is, and only if a third node can lead.
class Demotions {
 public:
  /// `quiet_ms` is as in HealthOptions.
  explicit Demotions(Millis quiet_ms) : quiet_ms_(quiet_ms) {}

  /// Call several times a second.
  void update(const ClusterVitals& cluster, Millis now);
  /// The node has restarted or left the cluster, so its history says nothing any more.
  void forget(raft::NodeId node);

  std::vector<Finding> findings() const;
  bool is_demoted(raft::NodeId node) const;

 private:
  using Subject = std::pair<raft::NodeId, raft::NodeId>;  ///< Finding::node and Finding::peer
  struct Episode {
    Finding finding;
    Millis began_at{0};
    Millis seen_at{0};   ///< when the symptom was last present
    Millis worst_ms{0};  ///< the evidence during the quiet period
    bool may_demote{false};
  };
  struct History {
    int episodes{0};
    Millis ended_at{0};
  };
  /// A symptom that has followed the leaders to another node demotes no node within these limits.
  struct Tolerance {
    Millis until{0};
    Millis delay_ms{0};
  };

  void note(Finding symptom, Millis now);
  raft::NodeId suspect_end_of(const Finding& link) const;
  void check_whether_moves_help(const ClusterVitals& cluster, Millis now);
  void end_quiet_episodes(Millis now);
  void choose(const ClusterVitals& cluster);

  const Millis quiet_ms_;
  std::map<Subject, Episode> episodes_;
  std::map<Subject, History> histories_;
  std::map<Symptom, Tolerance> tolerances_;
};

}  // namespace warren::replica
