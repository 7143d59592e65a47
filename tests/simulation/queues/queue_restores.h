#pragma once
// Discs that go back in time, in any world of the queues. Every host runs the shipped
// replica::RollbackGuard, and no confirmed message may be lost.

#include <memory>

#include "cluster/replica/rollback_guard.h"
#include "tests/simulation/queues/queues.h"

namespace warren::simulation {

/// A disc is restored only if that can be survived: another host has every entry that is committed,
/// and all other hosts have heard of a write that the snapshot lacks.
class Queues::Restores {
 public:
  Restores(Queues& all, std::uint64_t seed) : all_(all), prng_(mix(seed, 0x7E5704E)) {}

  /// Takes a snapshot of one disc, and restores it `age` later or soon after that.
  void inject(Micros age);
  std::uint64_t restored() const { return restored_; }

 private:
  void try_to_restore(Host& victim, NodeId id, const replica::StoreHistory& then, Micros until);
  bool is_survivable(const Host& victim, const replica::StoreHistory& then) const;
  bool is_kept_elsewhere(const Host& victim, QueueUid uid) const;
  void restore(Host& victim);

  Queues& all_;
  Prng prng_;
  bool has_snapshot_{false};
  std::uint64_t restored_{0};
};

}  // namespace warren::simulation
