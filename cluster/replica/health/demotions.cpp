#include "cluster/replica/health/demotions.h"

#include <algorithm>
#include <tuple>

#include "cluster/raft/quorum.h"

namespace warren::replica {

namespace {

/// A symptom has ended when it has been absent for this long.
constexpr Millis kSymptomGapMs = 1'000;
/// The fault of a node often shows on one of its links first.
constexpr Millis kLinkSettlesMs = 1'000;
constexpr int kMostDoublings = 7;
constexpr Millis kRelapseWithinMs = 3'600'000;
/// The period after a demotion in which the same symptom on another node is put down to the load.
constexpr Millis kFollowsFromMs = 2'000, kFollowsUntilMs = 10'000;
constexpr Millis kToleranceMs = 300'000, kToleratedGrowth = 4;

Symptom resource_of(Symptom symptom) {
  return symptom == Symptom::link ? Symptom::network : symptom;
}

bool concerns(const Finding& finding, raft::NodeId node) {
  return finding.node == node || finding.peer == node;
}

bool is_available_in(const ClusterVitals& cluster, raft::NodeId node) {
  const auto found = cluster.nodes.find(node);
  return found == cluster.nodes.end() || found->second->is_available;
}

}  // namespace

void Demotions::update(const ClusterVitals& cluster, Millis now) {
  check_whether_moves_help(cluster, now);
  for (const Finding& symptom : diagnose(cluster)) note(symptom, now);
  end_quiet_episodes(now);
  choose(cluster);
}

void Demotions::forget(raft::NodeId node) {
  const auto is_about = [node](const auto& entry) {
    return entry.first.first == node || entry.first.second == node;
  };
  std::erase_if(episodes_, is_about);
  std::erase_if(histories_, is_about);
}

std::vector<Finding> Demotions::findings() const {
  std::vector<Finding> all;
  all.reserve(episodes_.size());
  for (const auto& [subject, episode] : episodes_) all.push_back(episode.finding);
  return all;
}

bool Demotions::is_demoted(raft::NodeId node) const {
  return std::ranges::any_of(episodes_, [node](const auto& entry) {
    return entry.second.finding.is_demoted && concerns(entry.second.finding, node);
  });
}

/// The end whose network, or another link of which, is already known to be slow. A starved node may
/// show only on the link that carries its traffic.
raft::NodeId Demotions::suspect_end_of(const Finding& link) const {
  for (const auto& [subject, episode] : episodes_) {
    if (resource_of(episode.finding.symptom) != Symptom::network ||
        subject == Subject(link.node, link.peer))
      continue;
    for (const raft::NodeId end : {link.node, link.peer})
      if (concerns(episode.finding, end)) return end;
  }
  return raft::kNoNode;
}

void Demotions::note(Finding symptom, Millis now) {
  if (symptom.symptom == Symptom::link)
    if (const raft::NodeId end = suspect_end_of(symptom); end != raft::kNoNode)
      symptom = {end, {}, Symptom::network, symptom.measured_ms, symptom.usual_ms};
  if (symptom.symptom == Symptom::network)
    std::erase_if(episodes_, [&](const auto& entry) {
      const Finding& known = entry.second.finding;
      return known.symptom == Symptom::link && concerns(known, symptom.node);
    });
  const auto [at, is_new] = episodes_.try_emplace(Subject(symptom.node, symptom.peer));
  Episode& episode = at->second;
  if (!is_new && episode.seen_at == now) return;  // A more likely cause has been noted.
  symptom.is_demoted = episode.finding.is_demoted;
  if (symptom.symptom != episode.finding.symptom) episode.worst_ms = 0;
  episode.worst_ms = std::max(episode.worst_ms, symptom.measured_ms);
  episode.finding = symptom;
  episode.seen_at = now;
  if (episode.may_demote) return;
  episode.began_at = now;
  if (Tolerance& tolerance = tolerances_[resource_of(symptom.symptom)];
      now < tolerance.until && symptom.measured_ms < tolerance.delay_ms) {
    tolerance.until = now + kToleranceMs;
  } else {
    episode.may_demote = quiet_ms_ != 0;
  }
}

/// If the load is too much for every node, whichever node leads looks sick.
void Demotions::check_whether_moves_help(const ClusterVitals& cluster, Millis now) {
  for (const auto& [subject, episode] : episodes_) {
    const Finding& finding = episode.finding;
    const Millis age = now - episode.began_at;
    if (!finding.is_demoted || age < kFollowsFromMs || age > kFollowsUntilMs) continue;
    ClusterVitals others = cluster;
    std::erase_if(others.nodes, [this](const auto& entry) { return is_demoted(entry.first); });
    if (const Millis worst = worst_delay(others, finding.symptom); 2 * worst >= finding.measured_ms)
      tolerances_[resource_of(finding.symptom)] = {
          now + kToleranceMs, kToleratedGrowth * std::max(worst, finding.measured_ms)};
  }
}

void Demotions::end_quiet_episodes(Millis now) {
  for (auto at = episodes_.begin(); at != episodes_.end();) {
    Episode& episode = at->second;
    History& history = histories_[at->first];
    if (episode.began_at - history.ended_at > kRelapseWithinMs) history.episodes = 0;
    const bool is_demoted = episode.finding.is_demoted;
    const Millis period = is_demoted ? quiet_ms_ << std::min(history.episodes, kMostDoublings) : 0;
    const Millis quiet = now - episode.seen_at - kSymptomGapMs;
    if (quiet < period) {
      episode.finding.quiet_ms = quiet < 0 ? 0 : period - quiet;
      if (quiet >= 0) episode.finding.measured_ms = episode.worst_ms;
      ++at;
      continue;
    }
    if (is_demoted) history = {history.episodes + 1, now};
    at = episodes_.erase(at);
  }
}

/// A present symptom goes before a quiet period, a node that could lead before one that could not,
/// and an older episode before a newer one.
void Demotions::choose(const ClusterVitals& cluster) {
  std::vector<Episode*> order;
  for (auto& [subject, episode] : episodes_) {
    episode.finding.is_demoted = false;
    if (episode.may_demote) order.push_back(&episode);
  }
  std::ranges::sort(order, {}, [&](const Episode* episode) {
    const Finding& f = episode->finding;
    return std::tuple(f.quiet_ms != 0, !is_available_in(cluster, f.node),
                      f.symptom == Symptom::link, episode->began_at, f.node, f.peer);
  });
  std::size_t demoted = 0;
  for (Episode* episode : order) {
    Finding& finding = episode->finding;
    if (finding.symptom != Symptom::link) {
      finding.is_demoted = ++demoted + raft::majority_of(cluster.size) <= cluster.size;
      continue;
    }
    if (episode->seen_at - episode->began_at < kLinkSettlesMs) continue;
    // A link matters only if the clients of each end may need leaders on the other.
    finding.is_demoted = demoted == 0 && is_available_in(cluster, finding.node) &&
                         is_available_in(cluster, finding.peer) &&
                         std::ranges::any_of(cluster.nodes, [&](const auto& third) {
                           return third.second->is_available && !concerns(finding, third.first);
                         });
    if (finding.is_demoted) return;
  }
}

}  // namespace warren::replica
