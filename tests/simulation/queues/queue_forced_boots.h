#pragma once
// A majority of the hosts is lost for good, and the operator types `rabbitmqctl force_boot`. The
// queues go on with the survivors' copies, and the lost hosts join again as new members.

#include <set>
#include <string>
#include <vector>

#include "tests/simulation/queues/queues.h"

namespace warren::simulation {

/// A lone survivor rewrites its logs before it starts. Two survivors leave the queues to
/// force_recover (queues_damage.cpp). Only entries that the survivors lack may be lost.
class Queues::ForcedBoots {
 public:
  ForcedBoots(Queues& all, std::uint64_t seed) : all_(all), prng_(mix(seed, 0xF04CE)) {}

  void inject();
  /// Why the run may not end yet, or an empty text.
  std::string pending() const;
  std::uint64_t forced() const { return forced_; }

 private:
  using Hosts = std::vector<Host*>;

  bool keeps_the_queues(const Hosts& survivors) const;
  void force(const Hosts& survivors);
  void take_over_alone(Host& survivor);
  void join_again(Host& host);

  Queues& all_;
  Prng prng_;
  std::uint64_t forced_{0};
  std::set<int> absent_;  ///< The slots of the lost hosts that have not joined again.
};

}  // namespace warren::simulation
