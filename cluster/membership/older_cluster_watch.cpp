#include "cluster/membership/older_cluster_watch.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>

namespace warren::membership {

namespace {

constexpr Millis kWatchRoundMs = 900;
/// A listed peer may never be installed, so the rounds slow down after this many.
constexpr std::uint64_t kQuickWatchRounds = 600;
constexpr Millis kSlowWatchRoundMs = 5'000;
constexpr std::size_t kCallersMax = 16;

bool has_member_named(const LocalState& self, const std::string& name) {
  return std::ranges::count(self.members, name, &metadata::MemberDef::name) != 0;
}

bool is_unheard(const LocalState& self, const std::string& name) {
  return std::ranges::count(self.founding.unheard, name) != 0;
}

/// A forced start gives a cluster a new id.
bool shares_history(const LocalState& self, const NodeView& peer) {
  const auto is_ours = [&self](const std::string& id) {
    return id == self.cluster_id || std::ranges::count(self.formerly, id) != 0;
  };
  return is_ours(peer.cluster_id) || std::ranges::any_of(peer.formerly, is_ours);
}

std::string second_cluster_advice(const std::string& self_name, const std::string& older_node) {
  return fmt::format(
      "second cluster: this node serves no clients, because {1} belongs to an older cluster. Its "
      "messages are kept. To bring them over, type 'rabbitmqctl stop_app' and 'rabbitmqctl "
      "force_reset' on every node of this cluster, which keeps each store aside as store.kept-N. "
      "Type 'rabbitmqctl -n {1} forget_cluster_node {0}' if that cluster lists this node, and "
      "'rabbitmqctl start_app' to join it. Then use 'rabbitmqctl backup create FILE --data-dir "
      "KEPT_STORE' and 'rabbitmqctl backup restore FILE --queue NAME --append'. To keep this "
      "cluster instead, reset the nodes of the older one, or shut them down and type 'rabbitmqctl "
      "force_boot' here",
      self_name, older_node);
}

}  // namespace

PeerCluster judge_peer(const LocalState& self, const std::string& self_name,
                       const std::string& peer_name, const NodeView& peer) {
  if (peer.cluster_id.empty() || shares_history(self, peer) || has_member_named(self, peer_name))
    return PeerCluster::none_or_ours;
  const auto namesake = std::ranges::find(peer.members, self_name, &metadata::MemberDef::name);
  if (namesake != peer.members.end()) {
    const bool is_this_node =
        namesake->node_id == self.node_id || namesake->node_id == self.joining_as;
    if (!is_this_node) return PeerCluster::older;
  }
  const bool is_older = is_unheard(self, peer_name) && peer.members.size() > 1 &&
                        peer.founding.at_ms < self.founding.at_ms;
  return is_older ? PeerCluster::older : PeerCluster::separate;
}

void OlderClusterWatch::before_start(const Done& done) {
  // An operation starts the broker only without clients.
  if (links_.operations.busy() && links_.env.state().older_cluster_node.empty())
    return done(std::string());
  drop_members_from_unheard();
  const auto is_interrupted = [this, node_id = links_.env.state().node_id] {
    return links_.operations.interrupted() || links_.env.state().node_id != node_id;
  };
  const Error interrupted = make_error(Errc::unavailable, "the start was interrupted");
  ask(names_to_ask(), [=, this](const std::set<std::string>& older) {
    OperationsEnv& env = links_.env;
    if (is_interrupted()) return done(interrupted);
    obey_force_boot(!older.empty());
    // One node may have left the older cluster in this round, while another is still there.
    if (env.state().older_cluster_node.empty())
      return older.empty() ? done(std::string()) : before_start(done);
    const std::string advice =
        second_cluster_advice(env.self_name(), env.state().older_cluster_node);
    if (links_.operations.busy()) return done(make_error(Errc::conflict, advice));
    env.say_of_round(advice);
    env.after(kWatchRoundMs,
              [=, this] { is_interrupted() ? done(interrupted) : before_start(done); });
  });
}

void OlderClusterWatch::obey_force_boot(bool older_node_answers) {
  if (!links_.env.state().force_boot || links_.env.state().older_cluster_node.empty()) return;
  LocalState state = links_.env.state();
  state.force_boot = false;
  if (older_node_answers) {
    links_.env.warn("force_boot: the request is dropped, because the older cluster still answers");
  } else {
    links_.env.warn("force_boot: this node serves again, and gives up the older cluster of " +
                    state.older_cluster_node);
    state.older_cluster_node.clear();
  }
  links_.save(std::move(state));
}

void OlderClusterWatch::tick(Millis now) {
  if (!links_.env.state().older_cluster_node.empty()) return links_.restart();
  drop_members_from_unheard();
  if (asking_ || now < next_round_) return;
  const auto names = names_to_ask();
  if (names.empty()) return;
  next_round_ = now + (++rounds_ < kQuickWatchRounds ? kWatchRoundMs : kSlowWatchRoundMs);
  asking_ = true;
  ask(names, [this](const std::set<std::string>&) { asking_ = false; });
}

void OlderClusterWatch::on_asked_by(const std::string& name) {
  const LocalState& self = links_.env.state();
  if (!self.founded() || has_member_named(self, name)) return;
  if (!self.alone() && !is_unheard(self, name)) return;
  if (callers_.size() < kCallersMax && callers_.insert(name).second)
    ask({name}, [](const std::set<std::string>&) {});
}

std::set<std::string> OlderClusterWatch::names_to_ask() const {
  const LocalState& self = links_.env.state();
  std::set<std::string> names(self.founding.unheard.begin(), self.founding.unheard.end());
  if (self.alone()) names.insert(callers_.begin(), callers_.end());
  if (!self.older_cluster_node.empty()) names.insert(self.older_cluster_node);
  return names;
}

void OlderClusterWatch::ask(const std::set<std::string>& names,
                            const std::function<void(const std::set<std::string>&)>& done) {
  if (names.empty()) return done({});
  struct Round {
    std::size_t missing;
    std::set<std::string> older;
  };
  const auto round = std::make_shared<Round>(Round{names.size(), {}});
  for (const std::string& name : names)
    links_.env.ask(name, "cluster_probe", {{kFromWatch, true}}, probe_ms_,
                   [this, round, name, done, node_id = links_.env.state().node_id](
                       const Result<boost::json::value>& answer) {
                     const auto view =
                         answer ? view_from_json(*answer) : Result<NodeView>(answer.error());
                     if (view && links_.env.state().node_id == node_id) {
                       const PeerCluster verdict =
                           judge_peer(links_.env.state(), links_.env.self_name(), name, *view);
                       if (verdict == PeerCluster::older) round->older.insert(name);
                       take_answer(name, *view, verdict);
                     }
                     if (--round->missing == 0) done(round->older);
                   });
}

void OlderClusterWatch::take_answer(const std::string& name, const NodeView& view,
                                    PeerCluster verdict) {
  OperationsEnv& env = links_.env;
  callers_.erase(name);
  LocalState state = env.state();
  if (verdict == PeerCluster::older) {
    if (!state.older_cluster_node.empty()) return;
    state.older_cluster_node = name;
    links_.save(std::move(state));
    env.warn(second_cluster_advice(env.self_name(), name));
    return links_.restart();
  }
  if (state.older_cluster_node == name) {
    // The older cluster is still there after it has forgotten this node's name.
    if (verdict == PeerCluster::separate && view.founding.at_ms <= state.founding.at_ms) return;
    env.warn(name + " has left the older cluster");
    state.older_cluster_node.clear();
  }
  if (std::erase(state.founding.unheard, name) != 0 && verdict == PeerCluster::separate)
    env.warn(
        fmt::format("peer discovery: the peer {} belongs to another cluster. Clusters do not "
                    "merge, so reset the nodes that are to move",
                    name));
  if (state != env.state()) links_.save(std::move(state));
}

/// A peer that has joined this cluster has no other.
void OlderClusterWatch::drop_members_from_unheard() {
  if (links_.env.state().founding.unheard.empty()) return;
  LocalState state = links_.env.state();
  const auto is_member = [&state](const std::string& name) {
    return has_member_named(state, name);
  };
  if (std::erase_if(state.founding.unheard, is_member) != 0) links_.save(std::move(state));
}

}  // namespace warren::membership
