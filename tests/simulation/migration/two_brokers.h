#pragma once
// The old broker and the new cluster, with the migration on the leader, and their faults.

#include "tests/simulation/migration/history.h"
#include "tests/simulation/migration/leader_env.h"

namespace warren::simulation::sites {

/// The kinds of faults in a run.
struct FaultMix {
  bool answers{false}, connections{false}, old_nodes{false}, new_nodes{false};
  /// A lost answer alone excuses neither a duplicate nor a change of order.
  bool can_duplicate() const { return connections || old_nodes || new_nodes; }
};

class TwoBrokers {
 public:
  TwoBrokers(World& world, int old_nodes, int new_nodes, FaultMix mix);
  ~TwoBrokers();

  /// Runs the world until both clusters have formed.
  void install();
  /// The driver of the metadata's current leader, or null.
  migration::Driver* driver() const;
  /// Faults happen for this long, and then all nodes run again.
  void disturb_for(Micros length) { calm_at_ = world_.now() + length; }
  /// Writes checkpoints, and then cuts the power of both clusters.
  void restart_all();

  const FaultMix faults;
  Cluster old_site, new_site;
  Listener old_port{old_site}, new_port{new_site};
  History history{old_site, new_site};

 private:
  class Service;

  void tick();
  void strike();
  void strike_node(Cluster& site);

  World& world_;
  Micros calm_at_{0};
};

}  // namespace warren::simulation::sites
