#pragma once
// An operator who alters queues from one version to another, without regard for the faults.

#include <map>
#include <utility>

#include "tests/simulation/combined/clients/client.h"

namespace warren::simulation::combined {

/// It acts from its construction until the traffic ends. It records the definitions on all nodes
/// until the run ends.
class QueueAlterer {
 public:
  QueueAlterer(Site& site, Scene& scene, const Plan& plan);

  /// May begin alterations and run the world briefly, so that a fault finds them under way or just
  /// answered.
  void anticipate_fault();

 private:
  void await_answer();
  void alter_later(QueueId id);
  void alter(QueueId id);
  void watch_definitions();
  void record_definition(QueueId id, int node, const metadata::QueueDef& def);

  Site& site_;
  Scene& scene_;
  Prng prng_;
  std::map<QueueId, std::vector<FieldTable>> versions_;  ///< the arguments, which all name the type
  std::map<std::pair<QueueId, int>, std::size_t> last_sightings_;  ///< by queue and node
};

}  // namespace warren::simulation::combined
