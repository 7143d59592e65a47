#include "cluster/membership/discovery.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>

#include "cluster/raft/quorum.h"

namespace warren::membership {

namespace {

std::string founder_of(const std::vector<std::string>& configured, const std::string& self) {
  return configured.empty() ? self : *std::min_element(configured.begin(), configured.end());
}

std::vector<std::string> silent_peers(const std::vector<PeerAnswer>& answers) {
  std::vector<std::string> names;
  for (const auto& answer : answers)
    if (!answer.view) names.push_back(answer.name);
  return names;
}

std::string with_answers(std::string text, const std::vector<PeerAnswer>& answers) {
  for (const auto& answer : answers)
    text += fmt::format("; {}: {}", answer.name, answer.view ? "in no cluster yet" : answer.failure);
  return text;
}

/// Requires: no peer that has answered belongs to a cluster.
DiscoveryStep step_of_founder(const std::vector<PeerAnswer>& answers, DiscoveryFacts facts) {
  using Kind = DiscoveryStep::Kind;
  const auto silent = silent_peers(answers);
  if (silent.empty()) return {Kind::found, {}, "founds the cluster"};
  if (facts.has_seen_cluster)
    return {Kind::wait, {},
            with_answers("waits for the cluster that it has seen among its peers (if that cluster is gone for good, "
                         "type 'rabbitmqctl stop_app' and 'rabbitmqctl force_reset' here)", answers)};
  const std::size_t listed = answers.size() + 1;
  if (raft::is_majority(listed - silent.size(), listed) || facts.is_wait_over)
    return {Kind::found, {},
            fmt::format("founds the cluster without an answer from {}. It keeps asking, and stops serving if it "
                        "finds an older cluster there", fmt::join(silent, ", "))};
  return {Kind::await_answers, {},
          with_answers(fmt::format("waits until most of the {} listed nodes are known to have no cluster "
                                   "(warren.founding_wait)", listed), answers)};
}

}  // namespace

std::vector<std::string> peers_to_ask(const std::vector<std::string>& configured, const std::string& self) {
  std::set<std::string> names(configured.begin(), configured.end());
  names.erase(self);
  return {names.begin(), names.end()};
}

std::vector<std::string> peers_on_hosts(const std::vector<std::string>& hosts, const std::string& self) {
  const std::size_t at = self.find('@');
  const std::string prefix = self.substr(0, at == std::string::npos ? self.size() : at) + "@";
  const bool long_names = at != std::string::npos && self.find('.', at) != std::string::npos;
  std::set<std::string> names;
  for (std::string host : hosts) {
    if (!host.empty() && host.back() == '.') host.pop_back();
    const bool is_address = host.find_first_not_of("0123456789.") == host.npos || host.find(':') != host.npos;
    if (!long_names && !is_address) host = host.substr(0, host.find('.'));
    if (!host.empty()) names.insert(prefix + host);
  }
  return {names.begin(), names.end()};
}

bool complete(const std::vector<std::string>& found, const std::string& self, std::size_t size_hint) {
  return found.size() >= size_hint && std::find(found.begin(), found.end(), self) != found.end();
}

DiscoveryStep next_discovery_step(const std::vector<std::string>& configured, const std::string& self,
                                  bool ram, const std::vector<PeerAnswer>& answers, DiscoveryFacts facts) {
  const std::string founder = founder_of(configured, self);
  const PeerAnswer* best = nullptr;
  for (const auto& answer : answers) {
    if (!answer.view || answer.view->cluster_id.empty() || !answer.view->app_running) continue;
    if (best == nullptr || answer.name == founder || (best->name != founder && answer.name < best->name))
      best = &answer;
  }
  if (best != nullptr) return {DiscoveryStep::Kind::join, best->name, "joins the cluster of " + best->name};
  // It is in a cluster and starts, or waits for others: whoever founds one now would be without it for good.
  for (const auto& answer : answers)
    if (answer.view && !answer.view->cluster_id.empty())
      return {DiscoveryStep::Kind::wait, {}, fmt::format("waits for the broker of {}, which is in a cluster", answer.name)};
  if (!facts.is_list_complete) {
    const std::string found = configured.empty() ? "nobody" : fmt::format("{}", fmt::join(configured, ", "));
    return {DiscoveryStep::Kind::wait, {}, with_answers("waits until it and all others are found; so far " + found, answers)};
  }
  if (self == founder && !ram) return step_of_founder(answers, facts);
  const auto first = std::ranges::find(answers, founder, &PeerAnswer::name);
  const bool is_starting = first != answers.end() && first->view && first->view->joining;
  return {is_starting ? DiscoveryStep::Kind::await_founder : DiscoveryStep::Kind::wait, {},
          with_answers(fmt::format("waits for a cluster among its peers (to be founded by {})", founder), answers)};
}

LocalState as_founder(LocalState state, const std::string& self, std::string cluster_id, Millis wall_ms,
                      const std::vector<PeerAnswer>& answers) {
  state.cluster_id = std::move(cluster_id);
  state.cluster_name = self;
  state.members = {{member_number(state.node_id), state.node_id, self, false}};
  state.founding = {wall_ms, silent_peers(answers)};
  return state;
}

std::optional<std::string> split_clusters(const std::vector<PeerAnswer>& answers) {
  const PeerAnswer* first = nullptr;
  for (const auto& answer : answers) {
    if (!answer.view || answer.view->cluster_id.empty()) continue;
    if (first == nullptr) {
      first = &answer;
    } else if (answer.view->cluster_id != first->view->cluster_id) {
      return fmt::format("{} is in cluster {} and {} in cluster {}: they will not be merged; reset the "
                         "nodes of one of them", first->name, to_hex(first->view->cluster_id), answer.name,
                         to_hex(answer.view->cluster_id));
    }
  }
  return std::nullopt;
}

}  // namespace warren::membership
