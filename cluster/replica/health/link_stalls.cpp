#include "cluster/replica/health/link_stalls.h"

#include <algorithm>

namespace warren::replica {

namespace {

/// A link that loses packets has good moments, which must not make it count again.
constexpr Millis kStallRememberedMs = 4'000;

}  // namespace

bool LinkStalls::is_stall(const Finding& finding) {
  return (finding.symptom == Symptom::link || finding.symptom == Symptom::network) &&
         finding.quiet_ms == 0 && finding.measured_ms >= kStallMs;
}

void LinkStalls::update(const ClusterVitals& cluster, Millis now) {
  std::erase_if(stalls_, [now](const auto& entry) { return now >= entry.second.until; });
  // Each of two nodes needs the other anyway.
  if (cluster.size < 3) return;
  for (const Finding& found : find_stalls(cluster, kStallMs))
    stalls_[{found.node, found.peer}] = {found, now + kStallRememberedMs};
}

void LinkStalls::forget(raft::NodeId node) {
  std::erase_if(stalls_, [node](const auto& entry) {
    return entry.first.first == node || entry.first.second == node;
  });
}

void LinkStalls::add_to(std::vector<Finding>& findings) const {
  for (const Symptom symptom : {Symptom::network, Symptom::link}) {
    for (const auto& [subject, stall] : stalls_) {
      const Finding& found = stall.finding;
      if (found.symptom != symptom) continue;
      // A link's stall belongs to the end whose whole network is slow.
      const auto known = std::ranges::find_if(findings, [&](const Finding& f) {
        return (f.node == found.node && f.peer == found.peer && f.symptom == symptom) ||
               (f.symptom == Symptom::network && f.quiet_ms == 0 &&
                (f.node == found.node || f.node == found.peer));
      });
      if (known == findings.end()) {
        findings.push_back(found);
      } else if (known->quiet_ms != 0 || known->measured_ms < found.measured_ms) {
        known->measured_ms = found.measured_ms;
        known->usual_ms = found.usual_ms;
        known->quiet_ms = 0;
      }
    }
  }
}

}  // namespace warren::replica
