#pragma once
// An operator who adds and empties nodes and changes policies, without regard for the faults.

#include "tests/simulation/combined/clients/client.h"

namespace warren::simulation::combined {

/// It acts from its construction until the traffic ends.
class PlannedChanges {
 public:
  PlannedChanges(Site& site, Scene& scene, const Plan& plan);

 private:
  void later(void (PlannedChanges::*change)());
  void change_policy();
  void empty_node();

  Site& site_;
  Scene& scene_;
  bool is_emptying_{false};
};

}  // namespace warren::simulation::combined
