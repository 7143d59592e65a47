#include "cluster/replica/health/diagnosis.h"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include "cluster/raft/quorum.h"

namespace warren::replica {

namespace {

/// A delay is a symptom if it reaches its floor, and this multiple of the healthy majority's peak.
constexpr Millis kTimesSlower = 4;
constexpr Millis kLinkFloorMs = 100;

struct HostRule {
  Symptom symptom;
  Reading Vitals::*reading;
  Millis floor_ms;
};
// A paused process also seems to have a slow disc, so the processor comes first.
constexpr std::array kHostRules{HostRule{Symptom::processor, &Vitals::pauses, 40},
                                HostRule{Symptom::syncs, &Vitals::syncs, 150},
                                HostRule{Symptom::reads, &Vitals::reads, 50}};

bool stands_out(Millis delay, Millis floor, Millis usual) {
  return delay >= std::max(floor, kTimesSlower * usual);
}

/// The lowest delay that `count` of these do not exceed.
std::optional<Millis> attained_by(std::size_t count, std::vector<Millis> delays) {
  if (count == 0 || delays.size() < count) return std::nullopt;
  std::ranges::sort(delays);
  return delays[count - 1];
}

void diagnose_hosts(const ClusterVitals& cluster, const HostRule& rule, std::vector<Finding>& out) {
  std::vector<Millis> peaks;
  peaks.reserve(cluster.nodes.size());
  for (const auto& [node, vitals] : cluster.nodes) peaks.push_back((vitals->*rule.reading).peak_ms);
  // Each of two nodes is compared with the other.
  const auto usual =
      attained_by(cluster.size == 2 ? 1 : raft::majority_of(cluster.size), std::move(peaks));
  if (!usual) return;
  for (const auto& [node, vitals] : cluster.nodes)
    if (const Millis ms = (vitals->*rule.reading).sustained_ms;
        stands_out(ms, rule.floor_ms, *usual))
      out.push_back({node, {}, rule.symptom, ms, *usual});
}

/// The worse of what the two ends report. An end may be silent here because of this very link.
LinkVitals link_between(const ClusterVitals& cluster, raft::NodeId one, raft::NodeId other) {
  LinkVitals both;
  for (const auto& [from, to] : {std::pair(one, other), std::pair(other, one)}) {
    const auto end = cluster.nodes.find(from);
    if (end == cluster.nodes.end()) continue;
    const auto found = end->second->links.find(to);
    const LinkVitals link =
        found == end->second->links.end() ? LinkVitals{{}, false} : found->second;
    both = {{std::max(both.delay.sustained_ms, link.delay.sustained_ms),
             std::max(both.delay.peak_ms, link.delay.peak_ms)},
            both.is_up && link.is_up,
            both.is_busy || link.is_busy};
  }
  return both;
}

/// The peak delay within which the best connected node reaches a majority. For a node that is
/// silent here, the report of the link's other end is enough.
std::optional<Millis> usual_link_delay(const ClusterVitals& cluster) {
  std::optional<Millis> best;
  for (const auto& [node, vitals] : cluster.nodes) {
    std::vector<Millis> peaks;
    for (const auto& [peer, reported] : vitals->links)
      if (const LinkVitals link = link_between(cluster, node, peer); link.is_up)
        peaks.push_back(link.delay.peak_ms);
    const auto delay = attained_by(raft::majority_of(cluster.size) - 1, std::move(peaks));
    if (delay && (!best || *delay < *best)) best = delay;
  }
  return best;
}

/// A probe and its echo wait for the event loops at both ends, perhaps for several turns.
bool is_explained_by_load(const ClusterVitals& cluster, raft::NodeId one, raft::NodeId other) {
  Millis lag = 0;
  for (const raft::NodeId node : {one, other})
    if (const auto end = cluster.nodes.find(node); end != cluster.nodes.end())
      lag += end->second->lag_ms;
  const LinkVitals link = link_between(cluster, one, other);
  return link.is_busy || link.delay.sustained_ms < kTimesSlower * lag;
}

/// For each node, the number of links that have been slow at least briefly.
std::map<raft::NodeId, int> count_troubled_links(const ClusterVitals& cluster, Millis usual) {
  std::map<raft::NodeId, int> counts;
  for (const auto& [node, vitals] : cluster.nodes) {
    for (const auto& [peer, reported] : vitals->links) {
      if (!stands_out(link_between(cluster, node, peer).delay.peak_ms, kLinkFloorMs, usual))
        continue;
      ++counts[node];
      if (!cluster.nodes.contains(peer)) ++counts[peer];
    }
  }
  return counts;
}

std::map<std::pair<raft::NodeId, raft::NodeId>, Millis> slow_links(const ClusterVitals& cluster,
                                                                   Millis limit_ms) {
  std::map<std::pair<raft::NodeId, raft::NodeId>, Millis> slow;
  for (const auto& [node, vitals] : cluster.nodes)
    for (const auto& [peer, link] : vitals->links)
      if (link.delay.sustained_ms >= limit_ms && !is_explained_by_load(cluster, node, peer))
        slow[std::minmax(node, peer)] = link_between(cluster, node, peer).delay.sustained_ms;
  return slow;
}

/// A slow link is blamed on the end that has more trouble with its other links.
void diagnose_links(const ClusterVitals& cluster, std::vector<Finding>& out) {
  const auto slow = slow_links(cluster, kLinkFloorMs);
  const auto usual = slow.empty() ? std::nullopt : usual_link_delay(cluster);
  if (!usual) return;
  auto troubled = count_troubled_links(cluster, *usual);
  for (const auto& [ends, ms] : slow) {
    if (!stands_out(ms, kLinkFloorMs, *usual)) continue;
    const int first = troubled[ends.first], second = troubled[ends.second];
    if (first != second) {
      out.push_back({first > second ? ends.first : ends.second, {}, Symptom::network, ms, *usual});
    } else if (first == 1) {
      out.push_back({ends.first, ends.second, Symptom::link, ms, *usual});
    }
  }
}

}  // namespace

std::vector<Finding> diagnose(const ClusterVitals& cluster) {
  std::vector<Finding> found;
  for (const HostRule& rule : kHostRules) diagnose_hosts(cluster, rule, found);
  diagnose_links(cluster, found);
  std::stable_partition(found.begin(), found.end(),
                        [](const auto& f) { return f.symptom != Symptom::link; });
  return found;
}

std::vector<Finding> find_stalls(const ClusterVitals& cluster, Millis limit_ms) {
  const auto slow = slow_links(cluster, limit_ms);
  if (slow.empty()) return {};
  std::map<raft::NodeId, int> counts;
  for (const auto& [ends, ms] : slow)
    for (const raft::NodeId end : {ends.first, ends.second}) ++counts[end];
  const Millis usual = usual_link_delay(cluster).value_or(0);
  std::vector<Finding> found;
  for (const auto& [ends, ms] : slow) {
    const int first = counts[ends.first], second = counts[ends.second];
    if (first == second) {
      found.push_back({ends.first, ends.second, Symptom::link, ms, usual});
    } else {
      found.push_back({first > second ? ends.first : ends.second, {}, Symptom::network, ms, usual});
    }
  }
  return found;
}

Millis worst_delay(const ClusterVitals& cluster, Symptom symptom) {
  const auto rule = std::ranges::find(kHostRules, symptom, &HostRule::symptom);
  Millis worst = 0;
  for (const auto& [node, vitals] : cluster.nodes) {
    if (rule != kHostRules.end()) {
      worst = std::max(worst, (vitals->*rule->reading).sustained_ms);
      continue;
    }
    for (const auto& [peer, link] : vitals->links)
      if (cluster.nodes.contains(peer)) worst = std::max(worst, link.delay.sustained_ms);
  }
  return worst;
}

}  // namespace warren::replica
