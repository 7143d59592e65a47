#pragma once
// The result of judging the health of nodes and links: what is slow or hung, and the evidence.

#include <cstdint>
#include <string>

#include "base/clock.h"
#include "cluster/raft/types.h"

namespace warren::replica {

enum class Symptom : std::uint8_t {
  syncs,      ///< the node's disc takes long to sync
  reads,      ///< the node's disc takes long to read
  processor,  ///< the node's event loop is kept from running
  network,    ///< the node's links to most other nodes are slow
  link,       ///< only the link between `node` and `peer` is slow
};

struct Finding {
  raft::NodeId node{};
  raft::NodeId peer{};  ///< only with Symptom::link
  Symptom symptom{Symptom::syncs};
  Millis measured_ms{0};
  Millis usual_ms{0};  ///< the same measurement on the healthy majority
  /// The node's syncs miss the deadline, so no majority can count on it.
  bool is_hung{false};
  /// The node, or each end of the link, gives its leaderships away and should get none.
  bool is_demoted{false};
  /// The rest of the quiet period once the symptom has ended; 0 while the symptom lasts.
  Millis quiet_ms{0};

  bool operator==(const Finding&) const = default;
};

/// The enumerator's name, for the labels of metrics.
const char* symptom_name(Symptom symptom);
/// A clause without node names, such as "syncs take 300 ms, against 2 ms on other nodes".
std::string evidence(const Finding& finding);

}  // namespace warren::replica
