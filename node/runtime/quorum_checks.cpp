#include "node/runtime/quorum_checks.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <vector>

#include "cluster/lifecycle/lifecycle.h"
#include "cluster/membership/votes.h"
#include "node/app/app.h"
#include "node/app/maintenance.h"
#include "node/runtime/cluster_service.h"
#include "node/runtime/node.h"

namespace warren::server {

namespace {

/// A vote does not prove that a copy is complete: a new copy may have one while it is filled.
bool another_voter_is_complete(const raft::Core& core) {
  const raft::Config& config = core.config();
  if (!config.is_voter(core.self())) return true;
  if (core.role() != raft::Role::leader)
    return core.leader() != raft::kNoNode || config.voters.size() > 2;
  const raft::Index needed = core.effective() ? core.commit_index() : core.log().last_index();
  return std::ranges::any_of(config.voters, [&](raft::NodeId voter) {
    const raft::Progress* progress = core.progress(voter);
    return progress != nullptr && progress->match() >= needed;
  });
}

Result<void> keeps_majority(const Node& node, const std::vector<raft::NodeId>& voters,
                            std::uint64_t leaving, const std::string& whose) {
  // With no other voter, the code that applies the change decides whether the last replica may go.
  if (voters.size() == 1) return {};
  const App& app = *node.member_app();
  const raft::NodeId self = app.group()->self();
  const auto seen = [&node](raft::NodeId peer) { return reachability_of(node, peer); };
  if (!membership::would_stop(voters, raft::NodeId(leaving), self, seen)) return {};
  std::string away;
  for (const raft::NodeId voter : voters)
    if (voter != self && voter.value != leaving && !reachability_of(node, voter).connected)
      away += (away.empty() ? "" : ", ") + app.member_name(voter.value);
  return make_error(
      Errc::unavailable,
      fmt::format("no_majority_left: without {} {} would have no majority, as {} does not answer. "
                  "Start that "
                  "first; or, if it never comes back: rabbitmqctl forget_cluster_node",
                  app.member_name(leaving), whose, away));
}

}  // namespace

membership::Counted counted_members(const Node& node) {
  const App* app = node.member_app();
  const raft::Core* core = app == nullptr || app->group() == nullptr
                               ? nullptr
                               : app->group()->replica().core(kMetadataGroup);
  if (core == nullptr) return {};
  return {core->config(), core->config_pending()};
}

membership::Reachability reachability_of(const Node& node, raft::NodeId peer) {
  const App* app = node.member_app();
  if (app == nullptr || app->group() == nullptr) return {};
  const bool connected = peer == app->group()->self() ||
                         (node.cluster().net().up(peer) && !app->group()->suspected(peer));
  const auto* member = app->broker().catalogue().find_member(peer.value);
  // The last data node keeps its vote when it stops, or the cluster could not start without the
  // witness.
  const auto stays = [&](const auto& other) {
    const raft::NodeId id(other.first);
    return other.second.holds_copies() && !app->maintenance().rests(id) &&
           (id == app->group()->self() || !app->group()->suspected(id));
  };
  // Nor does a witness vote beside a single data node, which it could only stop.
  const auto& members = app->broker().catalogue().members();
  if (member != nullptr && member->witness &&
      (std::ranges::none_of(members, stays) || metadata::witnessed_nodes(members).size() < 2))
    return {connected, false, true};
  return {connected, false, app->maintenance().rests(peer) || (member != nullptr && member->ram)};
}

Result<void> may_lose_copy(const Node& node, const metadata::QueueDef& queue,
                           std::uint64_t member) {
  if (!queue.still_has_copy(member)) return {};
  const raft::Core* core = node.member_app()->group()->replica().core(queue.uid);
  std::vector<raft::NodeId> voters;
  if (core != nullptr && !core->config().voters.empty()) {
    voters = core->config().voters;
  } else {  // no copy here: as it is to be
    for (const std::uint64_t id : queue.replicas) voters.push_back(raft::NodeId(id));
  }
  return keeps_majority(node, voters, member,
                        fmt::format("queue '{}' in vhost '{}'", queue.name, queue.vhost));
}

Result<void> may_go(const Node& node, std::uint64_t member) {
  const App* app = node.member_app();
  if (app == nullptr || app->group() == nullptr || member == 0) return {};
  if (auto may = keeps_majority(node, counted_members(node).config.voters, member,
                                "the cluster's metadata");
      !may)
    return may;
  Result<void> may;
  for (const auto& [vhost, entry] : app->broker().catalogue().vhosts())
    entry.each_queue([&](const metadata::QueueDef& queue) {
      if (may) may = may_lose_copy(node, queue, member);
    });
  return may;
}

/// Only the leaving node knows all groups in which it votes. A queue that is meant to have no other
/// replica is removed with the node.
Result<void> queues_go_on(const Node& node) {
  const App& app = *node.member_app();
  const raft::NodeId self = app.group()->self();
  const auto seen = [&node](raft::NodeId peer) { return reachability_of(node, peer); };
  for (const storage::GroupUid uid : app.group()->replica().groups()) {
    const auto* def = app.broker().catalogue().find_queue(uid);
    if (def == nullptr) continue;
    const raft::Core& core = *app.group()->replica().core(uid);
    if (membership::goes_on_without(core.config(), self, seen) && another_voter_is_complete(core))
      continue;
    if (def->copies <= 1 && def->replicas == std::vector{self.value} && def->leaving.empty())
      continue;
    return make_error(
        Errc::unavailable,
        fmt::format("no_majority_left: without {} queue '{}' in vhost '{}' would have no majority, "
                    "and could lose confirmed messages: its other copies are down or not up to "
                    "date. Start this node and theirs, and try again later; or delete the queue",
                    node.settings().node_name, def->name, def->vhost));
  }
  return {};
}

Result<void> majority_runs(const Node& node) {
  const App* app = node.member_app();
  const std::vector<raft::NodeId> voters = counted_members(node).config.voters;
  std::size_t up = 0;
  std::string missing;
  for (const raft::NodeId voter : voters) {
    if (reachability_of(node, voter).connected)
      ++up;
    else
      missing += (missing.empty() ? "" : ", ") + app->member_name(voter.value);
  }
  if (2 * up > voters.size()) return {};
  return make_error(
      Errc::unavailable,
      fmt::format(
          "no_majority: {} of {} disc nodes run, {} are needed to change the list of members; "
          "missing: {}. Start them; {}",
          up, voters.size(), voters.size() / 2 + 1, missing,
          membership::way_out(lifecycle::situation_of(node.cluster().host()))));
}

}  // namespace warren::server
