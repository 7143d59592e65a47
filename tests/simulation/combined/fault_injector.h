#pragma once
// Causes the faults of a plan, and records them.

#include <functional>
#include <memory>
#include <vector>

#include "tests/simulation/combined/clients/client.h"

namespace warren::simulation::combined {

class FaultInjector {
 public:
  FaultInjector(Site& site, Scene& scene, const Plan& plan,
                const std::vector<std::unique_ptr<Client>>& clients)
      : site_(site), scene_(scene), plan_(plan), clients_(clients) {}

  /// Runs the world through one fault, or two that coincide, until all nodes serve again.
  void play_incident();

  /// Called when the clients are hurried before a fault.
  std::function<void()> on_hurry{[] {}};

 private:
  std::set<int> choose_nodes(Fault::Kind kind);
  void begin_fault(Micros ends_at);
  void set_alarm(const Machine& machine, bool is_active);
  void set_quota(const Machine& machine);
  void stop_node(Machine& machine);
  void afflict(Machine& machine, const Fault& fault);

  Site& site_;
  Scene& scene_;
  const Plan& plan_;
  const std::vector<std::unique_ptr<Client>>& clients_;
  std::shared_ptr<char> quota_;  ///< set while the operator wants a quota
};

}  // namespace warren::simulation::combined
