#include "cluster/membership/survivor.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace warren::membership {

namespace {

Error refused(const std::string& why) {
  return make_error(Errc::conflict, "cannot_go_on_alone: " + why);
}

bool has(const std::vector<std::string>& ids, const std::string& id) {
  return std::find(ids.begin(), ids.end(), id) != ids.end();
}

}  // namespace

Result<metadata::MemberDef> may_go_on_alone(const LocalState& self, const std::string& self_name,
                                            const metadata::Catalogue& catalogue,
                                            const Counted& counted) {
  if (std::ranges::any_of(catalogue.members(), [](const auto& one) { return one.second.witness; }))
    return refused("the cluster has a witness, which decides which data node goes on");
  const raft::NodeId number(member_number(self.node_id));
  const metadata::MemberDef* other = nullptr;
  std::size_t discs = 0;
  for (const auto& [id, member] : catalogue.members()) {
    discs += member.ram ? 0 : 1;
    if (!member.ram && id != number.value) other = &member;
  }
  if (discs == 1 && other == nullptr)
    return make_error(Errc::conflict, "cannot_go_on_alone: this is the only disc node");
  if (self.ram)
    return refused(self_name + " is a RAM node, which has no data of its own to go on with");
  const auto& voters = counted.config.voters;
  const bool pair = discs == 2 && other != nullptr && !counted.config.joint() &&
                    voters.size() == 2 && counted.config.is_voter(number) &&
                    counted.config.is_voter(raft::NodeId(other->id));
  if (!pair && discs == 2)
    return refused(
        "this node has no vote on the cluster's metadata at the moment, so it may lack changes");
  if (!pair)
    return refused(
        fmt::format("the cluster has {} disc nodes, and those that do not answer may "
                    "have changes that this node lacks",
                    discs));
  if (self.rested)
    return refused(
        "this node had handed its vote over and had not got it back: the other node may have "
        "accepted changes without it");
  return *other;
}

LocalState gone_on(LocalState self, std::string cluster_id) {
  self.formerly.push_back(std::exchange(self.cluster_id, std::move(cluster_id)));
  if (self.formerly.size() > kFormerlyMost) self.formerly.erase(self.formerly.begin());
  return self;
}

bool went_on_with_us(const LocalState& self, const NodeView& other) {
  return self.founded() && other.cluster_id != self.cluster_id &&
         has(other.formerly, self.cluster_id) &&
         std::any_of(other.members.begin(), other.members.end(),
                     [&](const auto& member) { return member.node_id == self.node_id; });
}

void follow_survivor(OperationsEnv& env, const std::vector<PeerAnswer>& answers) {
  for (const auto& answer : answers) {
    if (answer.view && both_went_on(env.state(), *answer.view))
      env.warn(two_histories(env.self_name(), answer.name).text);
    if (!answer.view || !went_on_with_us(env.state(), *answer.view)) continue;
    LocalState state = env.state();
    state.cluster_id = answer.view->cluster_id;
    state.formerly = answer.view->formerly;
    state.left_behind = answer.view->left_behind;
    state.rested_copies = !state.ram;
    std::erase_if(state.members,
                  [&](const auto& member) { return has(state.left_behind, member.node_id); });
    const char* news = state.members.size() == env.state().members.size()
                           ? " went on alone while this node was down; this node follows it"
                           : " went on without the lost nodes; this node follows it";
    const auto put = env.put_state(std::move(state));
    env.say(put ? answer.name + news
                : "cannot follow " + answer.name +
                      ", which went on without this node: " + put.error().text);
  }
}

bool both_went_on(const LocalState& self, const NodeView& other) {
  return self.cluster_id != other.cluster_id && !has(self.formerly, other.cluster_id) &&
         !has(other.formerly, self.cluster_id) &&
         std::any_of(self.formerly.begin(), self.formerly.end(),
                     [&](const auto& id) { return has(other.formerly, id); });
}

Error two_histories(const std::string& self_name, const std::string& other) {
  return make_error(Errc::conflict,
                    inconsistent(self_name, other).text +
                        ": each of the two went on without the other, and their "
                        "changes cannot be merged. Choose the node to keep. On the "
                        "other node save what only it has (export_definitions; "
                        "empty its queues), then type 'rabbitmqctl stop_app' and "
                        "'rabbitmqctl force_reset'. On the node to keep type "
                        "'rabbitmqctl forget_cluster_node' with the other's name. "
                        "On the other node type 'rabbitmqctl join_cluster' with "
                        "the name of the node to keep, and 'rabbitmqctl start_app'");
}

}  // namespace warren::membership
