#pragma once
// A majority of the hosts is lost for good, and the operator types `rabbitmqctl force_boot`. The
// queues go on with the survivors' copies, and the lost hosts join again as new members.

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
  /// No other fault comes meanwhile, because the oracle has to know who survives.
  bool is_forcing() const { return is_forcing_; }
  /// Why the run may not end yet, or an empty text.
  std::string pending() const;
  std::uint64_t forced() const { return forced_; }

 private:
  using Hosts = std::vector<Host*>;

  bool is_fit(const Host* survivor) const;
  bool keeps_the_queues(const Hosts& survivors) const;
  void force(const Hosts& survivors);
  void expect_losses(Host& survivor);
  void await_survivors(const Hosts& survivors);
  void replace(Host& lost);

  Queues& all_;
  Prng prng_;
  std::uint64_t forced_{0};
  int absent_{0};  ///< The lost hosts that have not begun to join again.
  bool is_forcing_{false};
};

}  // namespace warren::simulation
