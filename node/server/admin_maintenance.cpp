// Control methods around planned stops: maintenance, and whether this node may go.

#include "node/queues/logs/group_members.h"
#include "node/server/admin.h"
#include "node/server/admin_values.h"
#include "node/server/app.h"
#include "node/server/copy_lag.h"

#include <fmt/format.h>

#include <algorithm>

namespace warren::server {

namespace {

namespace json = boost::json;
using membership::Need;

/// Answers when the others know that this node takes no leaders, or takes them again. Who does not answer learns it
/// when it asks next.
void tell_others(AdminCall& call) {
  call.node.cluster().tell_members(call.within(call.node.settings().cluster.status_timeout_ms),
                                   [sink = call.sink] { sink->done(json::object{}); });
}

void drain(AdminCall& call) {
  const std::int64_t spread = call.number("spread", call.node.settings().cluster.drain_spread_s);
  if (spread < 0 || spread > 3600)
    return call.sink->fail(Errc::invalid_argument, "--spread must be between 0 and 3600 seconds");
  if (auto put = call.node.cluster().about_to_rest(); !put) return call.sink->fail(put.error().code, put.error().text);
  call.app->drain(spread * 1000);
  tell_others(call);
}

void revive(AdminCall& call) {
  if (auto back = call.app->revive(); !back) return call.sink->fail(back.error().code, back.error().text);
  tell_others(call);
}

/// What makes the question moot; empty = it stands.
std::string moot(const Node& node, const App& app) {
  const std::string& name = node.settings().node_name;
  if (app.draining())
    return fmt::format("Node {} seems to be in maintenance mode, the check does not apply", name);
  if (app.group()->config().members().size() < 2)
    return fmt::format("Node {} seems to be the only one in a single node cluster, the check does not apply", name);
  return "";
}

void ask_critical(const AdminCall& call, Need need, LagAnswer done) {
  if (need == Need::other_copy) return ask_lag(call, {need}, std::move(done));
  ask_quorum_critical(call, need, std::move(done));
}

template <Need need>
void check_critical(AdminCall& call) {
  if (std::string text = moot(call.node, *call.app); !text.empty())
    return call.sink->done(json::object{{"message", std::move(text)}});
  ask_critical(call, need, [call](std::string why) {
    if (!why.empty()) return call.sink->fail(Errc::unavailable, std::move(why));
    const char* none = need == Need::other_copy ? "classic mirrored queues without online synchronised mirrors"
                                                : "quorum queues with minimum quorum";
    call.sink->done(json::object{{"message", fmt::format("Node {} reported no {}", call.node.settings().node_name, none)}});
  });
}

template <Need need>
void await_not_critical(AdminCall& call) {
  await_no_reason(call, "time is up, and the node is still critical", [](const AdminCall& again, LagAnswer done) {
    moot(again.node, *again.app).empty() ? ask_critical(again, need, std::move(done)) : done("");
  });
}

}  // namespace

std::string quorum_critical_text(const Node& node, const App& app) {
  const MetadataGroup& group = *app.group();
  const std::string& name = node.settings().node_name;
  const auto is_up = [&](raft::NodeId id) { return id == group.self() || !group.suspected(id); };
  const auto up = [&](const std::vector<raft::NodeId>& voters) {
    return static_cast<std::size_t>(std::count_if(voters.begin(), voters.end(), is_up));
  };
  /// A group of one has nobody to wait for.
  const auto critical = [&](const std::vector<raft::NodeId>& voters) {
    return voters.size() > 1 && std::find(voters.begin(), voters.end(), group.self()) != voters.end() &&
           up(voters) - 1 < voters.size() / 2 + 1;
  };
  if (const auto voters = group.config().voters; critical(voters))
    return fmt::format("{} of {} disc nodes are up: the cluster's metadata would lose its majority if node {} failed; "
                       "stopped in order, it hands its vote over first", up(voters), voters.size(), name);
  /// The other copies have no votes yet, or not again.
  const auto lone = [&](const metadata::QueueDef& def, const raft::Core& core) {
    return def.replicas.size() > 1 && !queue_logs::has_one_vote(def) && core.config().voters == std::vector{group.self()};
  };
  // Memberships are few, queues may be very many.
  if (std::ranges::none_of(group.replica().shared().memberships(), [&](const auto& one) {
        return critical(one.first.voters) || one.first.voters == std::vector{group.self()};
      }))
    return "";
  std::size_t queues = 0;
  const metadata::QueueDef* first = nullptr;
  for (const auto& [vhost, entry] : app.broker().catalogue().vhosts())
    entry.each_queue([&](const metadata::QueueDef& def) {
      const raft::Core* core = def.has_copy(group.self().value) ? group.replica().core(def.uid) : nullptr;
      if (core == nullptr || !(critical(core->config().voters) || lone(def, *core))) return;
      if (++queues == 1) first = &def;
    });
  if (first == nullptr) return "";
  return fmt::format("{} quorum queues would lose their majority if node {} failed, among them '{}' in vhost '{}'; stopped "
                     "in order, it hands its votes over first", queues, name, first->name, first->vhost);
}

void add_maintenance_methods(AdminTable& table) {
  table["drain"] = {Needs::app, drain};
  table["revive"] = {Needs::app, revive};
  table["check_if_node_is_quorum_critical"] = {Needs::app, check_critical<Need::majority>};
  table["check_if_node_is_mirror_sync_critical"] = {Needs::app, check_critical<Need::other_copy>};
  table["await_online_quorum_plus_one"] = {Needs::app, await_not_critical<Need::plus_one>};
  table["await_online_synchronized_mirror"] = {Needs::app, await_not_critical<Need::other_copy>};
  table["member_lag"] = {Needs::app, member_lag};
  table["post_upgrade"] = {Needs::app, done};
}

}  // namespace warren::server
