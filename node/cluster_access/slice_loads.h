#pragma once
// Loads slices into this cluster's queues, in as many calls of load_contents as their size needs.
// Pure.

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "node/cluster_access/cluster_access.h"

namespace warren::cluster_access {

struct SliceLoad {
  metadata::QueueUid queue{0};
  std::uint64_t source{0};
  std::string slice{};  ///< encoded; empty to ask how far the queue has got
  bool mirror{true};    ///< otherwise the messages are appended, even to a transient queue
};

struct Loaded {
  std::uint64_t next{0};      ///< the first position of the source that the queue lacks
  std::uint64_t messages{0};  ///< in the queue
};

/// `done` gets one result for each load, in order. Requires: `loads` is not empty.
void load_slices(ClusterAccess& env, std::vector<SliceLoad> loads,
                 std::function<void(std::vector<Result<Loaded>>)> done);

}  // namespace warren::cluster_access
