#pragma once
// Incidents as an operator lives through them. Each begins and ends with a whole cluster, and the
// world's chance picks the machines. A broken promise throws a Violation.

#include <cstdint>
#include <functional>

#include "tests/simulation/whole_nodes/operator.h"

namespace warren::simulation::whole_nodes {

enum class Ailment : std::uint8_t {
  none,
  dead,
  hung_disc,
  slow_disc,
  throttled,
  starved_link,
  lossy_link,
  mtu_hole,  ///< Large packets vanish between two machines.
  cut_link,
  abstaining,  ///< The node runs on an older copy of its disc, and waits for a peer that it misses.
};

/// The ways in which the product calls the loss of a node safe.
enum class Promise : std::uint8_t { not_critical, can_lose, zone, drained, stopped };

class Incidents {
 public:
  explicit Incidents(Site& site) : site_(site), operator_(site) {}

  /// One machine falls ill. If the product then calls the loss of other machines safe, they are
  /// lost, and confirms must go on. Returns whether a machine was lost.
  bool lose_what_is_called_safe(Ailment ailment, Promise promise);
  /// The link between two machines is cut, and the clients of all machines must be served.
  void partial_partition();
  /// One of two members is lost, and the other goes on alone. The lost one returns.
  void lose_one_of_two(const Machines& pair, bool loses_store);
  /// A majority is lost, and a survivor is forced to start. The lost machines join again.
  void lose_majority();
  /// A machine starts on an older copy of its disc, and must join again as a new member.
  void restore_older_disc();
  /// The first machine loses its volume while all are down, and founds a second cluster.
  void found_second_cluster();

  /// A test replaces this verdict with a wrong one, to show that the invariant can fail.
  std::function<bool(const Machine&)> is_critical{Operator::is_quorum_critical};

 private:
  Machines shuffled(Machines machines);
  void afflict(Machine& sick, const Machine& peer, Ailment ailment);
  void put_disc_back(Machine& machine);
  bool lose_if_promised(Machines candidates, Promise promise);
  void recover_queues(const Machines& members);
  void heal_and_start_all();

  Site& site_;
  Operator operator_;
};

}  // namespace warren::simulation::whole_nodes
