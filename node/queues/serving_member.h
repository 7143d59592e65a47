#pragma once
// Finds the member that serves a queue.

#include <cstdint>

#include "node/queues/queues.h"

namespace warren::broker {

/// The queue's leader, or the home of its only copy. It is 0 while no leader is known, and without
/// a cluster.
inline std::uint64_t serving_member(const Queues& queues, const metadata::QueueDef& def) {
  return def.moves() ? queues.leader_of(def.uid) : def.home;
}

}  // namespace warren::broker
