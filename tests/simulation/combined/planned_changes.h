#pragma once
// An operator who adds and empties nodes and changes policies, without regard for the faults.

#include <functional>

#include "tests/simulation/combined/clients/client.h"

namespace warren::simulation::combined {

/// Sets the policy that applies only to this queue, or clears it if the definition is empty.
metadata::Command policy_command(const Queue& queue, const boost::json::object& definition,
                                 bool is_operator);

/// It acts from its construction until the traffic ends.
class PlannedChanges {
 public:
  PlannedChanges(Site& site, Scene& scene, const Plan& plan);

  /// Removes the limits of all policies, so that the workers can empty the queues quickly.
  void lift_limits();

  /// Runs right after the success of a policy in the traffic. It may be empty.
  std::function<void()> on_policy_answered;

 private:
  void later(void (PlannedChanges::*change)());
  void change_copies();
  void change_limits();
  void send_policy(QueueId queue);
  void empty_node();

  Site& site_;
  Scene& scene_;
  std::vector<QueueId> limited_queues_;
  std::map<QueueId, Limits> limits_;
  std::set<QueueId> lifted_for_good_;
  std::map<QueueId, int> copies_;
  bool is_emptying_{false};
};

}  // namespace warren::simulation::combined
