#pragma once
// The measurements that a node takes of itself and of its links, and reports to its peers.

#include <map>

#include "base/clock.h"
#include "cluster/raft/types.h"

namespace warren::replica {

/// A delay over the last seconds. One node's `sustained_ms` is compared with the `peak_ms` of the
/// others, so a disturbance that all nodes feel singles out none of them.
struct Reading {
  Millis sustained_ms{0};
  Millis peak_ms{0};

  bool operator==(const Reading&) const = default;
};

struct LinkVitals {
  Reading delay;        ///< of a probe's round trip, without the part that distance explains
  bool is_up{true};     ///< the peer is not suspected
  bool is_busy{false};  ///< so much arrives from the peer that the load explains a delay

  bool operator==(const LinkVitals&) const = default;
};

struct Vitals {
  Reading syncs, reads;
  Reading pauses;           ///< of the event loop, while it did not use the processor
  Millis lag_ms{0};         ///< the peak lateness of the event loop, whatever the cause
  Millis hung_ms{0};        ///< the wait of a sync that has missed the deadline; otherwise 0
  bool has_disc{true};      ///< false on a RAM node
  bool is_available{true};  ///< as HealthMonitor::set_available
  bool is_demoted{false};   ///< by the node's own judgement
  std::map<raft::NodeId, LinkVitals> links;

  bool operator==(const Vitals&) const = default;
};

}  // namespace warren::replica
