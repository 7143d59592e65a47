#pragma once
// Compares the vitals of the nodes at one moment, and finds the nodes and links that are much
// slower than the fastest majority. Pure.

#include <cstddef>
#include <map>
#include <vector>

#include "cluster/replica/health/finding.h"
#include "cluster/replica/health/vitals.h"

namespace warren::replica {

struct ClusterVitals {
  std::map<raft::NodeId, const Vitals*> nodes;  ///< the disc nodes that have reported lately
  std::size_t size{0};                          ///< the number of disc nodes, with the silent ones
};

/// The symptoms that are present now. A node may have several, the most likely cause first. Links
/// come after nodes, and have the lower id in Finding::node.
std::vector<Finding> diagnose(const ClusterVitals& cluster);

/// The links whose sustained delay reaches `limit_ms` without a load that explains it, however slow
/// the other links are. An end that has more such links than the other end is blamed.
std::vector<Finding> find_stalls(const ClusterVitals& cluster, Millis limit_ms);

/// The highest sustained delay of the symptom's kind on or between these nodes.
Millis worst_delay(const ClusterVitals& cluster, Symptom symptom);

}  // namespace warren::replica
