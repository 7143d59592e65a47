#pragma once
// The additional state of a rough world. It has its own random number stream, so that the worlds of
// all other seeds stay the same.

#include <map>

#include "base/prng.h"
#include "cluster/raft/types.h"
#include "storage/api/store.h"
#include "tests/simulation/world/world.h"

namespace warren::simulation {

struct Rough {
  explicit Rough(std::uint64_t seed) : prng(mix(seed, 0x70C6)) {}

  Prng prng;
  /// The newest index that a leader of the group committed.
  std::map<storage::GroupUid, raft::Index> committed;
};

}  // namespace warren::simulation
