#pragma once
// Queues whose publishers are held back, while everything else fails as usual. The simulated
// messages are too small to fill a disc, so a host tells the others of holds that it has made up.
// The checkers of the clients and of the dead letters show that nothing is lost, doubled or stuck.

#include "tests/simulation/queues/queues.h"

namespace warren::simulation {

class Queues::Holds {
 public:
  Holds(Queues& all, std::uint64_t seed) : all_(all), prng_(mix(seed, 0x401D)) {}

  /// A host holds about half of the queues for this long.
  void inject(Micros length);
  /// The holds that another host has heard of.
  std::uint64_t heard() const { return heard_; }

 private:
  void hold_some(Host& host);

  Queues& all_;
  Prng prng_;
  std::uint64_t heard_{0};
};

}  // namespace warren::simulation
