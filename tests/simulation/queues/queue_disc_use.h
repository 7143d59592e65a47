#pragma once
// The invariant disc-use-is-bounded: the consumed entries that a host keeps behind its checkpoints
// fit into its budget, whoever is absent. It looks at the disc, and not at what the node counts.

#include <cstdint>
#include <map>

#include "tests/simulation/queues/queues.h"

namespace warren::simulation {

class Queues::DiscUse {
 public:
  explicit DiscUse(Queues& all) : all_(all) { look(); }

 private:
  void look();
  static std::uint64_t kept_bytes(Host& host, QueueUid uid);
  /// The number of snapshot chunks that the hosts have stored so far, for each queue.
  std::map<QueueUid, std::uint64_t> staged_chunks() const;

  Queues& all_;
  std::map<int, int> looks_over_;  ///< by slot: consecutive looks that found too much
  std::map<QueueUid, std::uint64_t> staged_before_;
};

}  // namespace warren::simulation
