#include "node/runtime/member_changes.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <utility>
#include <vector>

#include "cluster/membership/duties.h"
#include "cluster/membership/node_tags.h"
#include "cluster/membership/reconcile.h"
#include "cluster/membership/voter_choice.h"
#include "cluster/membership/witness_role.h"
#include "cluster/metadata/zones.h"
#include "node/app/app.h"
#include "node/runtime/cluster_service.h"
#include "node/runtime/node.h"
#include "node/runtime/quorum_checks.h"

namespace warren::server {

namespace json = boost::json;

namespace {

constexpr std::chrono::milliseconds kLeavePoll{50};
constexpr Millis kAgainMs = 3'000;

}  // namespace

void MemberChanges::admit(const membership::JoinRequest& request,
                          std::function<void(Result<membership::Admission>)> done) {
  if (cluster_.state().taking_over)
    return done(make_error(
        Errc::unavailable,
        cluster_.self_name() +
            " goes on alone and has not removed the other members yet; its log says why. "
            "Try again later"));
  if (auto fit = membership::flags_fit(request.flags, cluster_.flags()); !fit) {
    cluster_.warn("refused to let " + request.name + " join: " + fit.error().text);
    return done(fit.error());
  }
  if (request.witness)
    if (auto may = membership::may_be_witness(request.name, cluster_.members(),
                                              node_.app()->broker().catalogue().cluster().flags);
        !may)
      return done(may.error());
  const metadata::PutMember put = membership::entry_of(request);
  const std::uint64_t replaces = put.replaces;
  if (const auto& catalogue = node_.app()->broker().catalogue();
      catalogue.find_member(std::string_view(request.name)) == nullptr)
    if (auto room = membership::has_room_for_member(catalogue); !room) return done(room.error());
  if (auto may = membership::may_dismiss(node_.app()->broker().catalogue(), counted_members(node_),
                                         replaces);
      !may)
    return done(may.error());
  if (auto may = may_go(node_, replaces); !may) return done(may.error());
  if (request.lost) {
    if (auto may = membership::may_replace_lost(node_.app()->broker().catalogue(), replaces); !may)
      return done(may.error());
    cluster_.warn(request.name + " has given up its store and joins again as a new member");
  }
  std::weak_ptr<char> alive = alive_;
  std::vector<metadata::Command> commands =
      membership::keep_other_copies(node_.app()->broker().catalogue(), {replaces});
  commands.emplace_back(put);
  node_.app()->broker().apply_all(
      std::move(commands),
      [this, alive, replaces, done = std::move(done)](const Result<void>& result) {
        if (!result) return done(result.error());
        if (alive.expired()) return;
        const auto answer = [this, done](const Result<void>& removed) {
          if (!removed) return done(removed.error());
          done(membership::Admission{cluster_.state().cluster_id, cluster_.state().cluster_name,
                                     cluster_.members(), cluster_.state().formerly,
                                     cluster_.state().founding});
        };
        if (replaces == 0) return answer({});
        await_removed(raft::NodeId(replaces),
                      node_.loop().steady_ms() + node_.settings().cluster.metadata_timeout_ms,
                      answer);
      });
}

void MemberChanges::dismiss(const std::string& node_id, std::function<void(Result<void>)> done) {
  const std::uint64_t number = membership::member_number(node_id);
  std::weak_ptr<char> alive = alive_;
  if (auto may = membership::may_dismiss(node_.app()->broker().catalogue(), counted_members(node_),
                                         number);
      !may)
    return done(may);
  if (auto may = may_go(node_, number); !may) return done(may);
  std::vector<metadata::Command> commands =
      membership::keep_other_copies(node_.app()->broker().catalogue(), {number});
  commands.emplace_back(metadata::RemoveMember{number});
  node_.app()->broker().apply_all(
      std::move(commands),
      [this, alive, number, done = std::move(done)](const Result<void>& result) {
        // On a repeated request, the member is already off the list but may still be in the group.
        if (!result && (alive.expired() || result.error().code != Errc::not_found ||
                        !counted_members(node_).config.is_member(raft::NodeId(number))))
          return done(result);
        if (alive.expired()) return;
        await_removed(raft::NodeId(number),
                      node_.loop().steady_ms() + node_.settings().cluster.metadata_timeout_ms,
                      done);
      });
}

/// A leaving node may stop only when the group no longer depends on it.
void MemberChanges::await_removed(raft::NodeId node, Millis until,
                                  std::function<void(Result<void>)> done) {
  App* app = node_.member_app();
  const MetadataGroup* group = app == nullptr ? nullptr : app->group();
  if (group == nullptr)
    return done(make_error(Errc::unavailable, "the broker on this node is stopping"));
  const raft::Core* core = app->group()->replica().core(kMetadataGroup);
  if (!core->config().is_member(node) && !core->config_pending()) return done({});
  if (node_.loop().steady_ms() >= until)
    return done(
        make_error(Errc::timeout,
                   "the node is off the list of members, but the metadata group still counts "
                   "it: a majority of the disc nodes does not answer"));
  auto timer = std::make_shared<boost::asio::steady_timer>(node_.loop().io(), kLeavePoll);
  std::weak_ptr<char> alive = alive_;
  timer->async_wait(
      [this, alive, timer, node, until, done = std::move(done)](boost::system::error_code) mutable {
        if (alive.expired()) return;
        node_.loop().refresh();
        await_removed(node, until, std::move(done));
      });
}

void MemberChanges::announce_tags(App& app) {
  constexpr Millis kRetryMs = 2'000;
  const auto& tags = node_.settings().cluster.node_tags;
  const auto& catalogue = app.broker().catalogue();
  if ((tags.contains("zone") || tags.contains("az")) && !catalogue.cluster().id.empty() &&
      !catalogue.has_flag(metadata::kZonesFlag) && !std::exchange(warned_of_flag_, true))
    cluster_.warn(
        "this node's zone has no effect until the feature flag is enabled: rabbitmqctl "
        "enable_feature_flag node_zones");
  auto put = membership::tag_announcement(app.group()->self().value, tags, catalogue);
  if (!put || node_.loop().steady_ms() < announce_at_ || app.group()->leader() == raft::kNoNode)
    return;
  announce_at_ = node_.loop().steady_ms() + kRetryMs;
  app.broker().apply(std::move(*put), [](const Result<void>&) {});
}

/// One step of the group's membership towards the catalogue's list, while this node leads.
void MemberChanges::reconcile() {
  App* app = node_.member_app();
  MetadataGroup* group = app == nullptr ? nullptr : app->group();
  if (group != nullptr && !cluster_.state().taking_over) announce_tags(*app);
  // While the state file says so, a restart takes the group over again. Until that ends, no other
  // member may get a vote.
  if (group == nullptr || !group->leads() || cluster_.state().taking_over) return;
  const auto look = [&](raft::NodeId node) {
    membership::Reachability now = reachability_of(node_, node);
    const raft::Core& core = *group->replica().core(kMetadataGroup);
    now.connected = now.connected && !core.abstains(node);
    now.caught_up = membership::caught_up(core, node);
    return now;
  };
  const auto is_lost = [&](raft::NodeId node) {
    const std::int64_t after = node_.settings().queues.replica_replace_after_ms;
    return after != 0 && after != config::kInfinity && group->suspected(node) &&
           group->replica().peers().silent_for(node, after, node_.loop().steady_ms());
  };
  const auto& catalogue = app->broker().catalogue();
  const auto step =
      catalogue.has_flag(metadata::kZonesFlag)
          ? membership::next_metadata_step(catalogue.members(), group->config(), group->self(),
                                           look, is_lost)
          : membership::next_step(catalogue.members(), group->config(), group->self(), look);
  if (!step) {
    const auto heir = membership::better_metadata_leader(app->broker().catalogue().members(),
                                                         group->config(), group->self(), look);
    if (heir && group->replica().transfer(kMetadataGroup, *heir)) node_.loop().want_turn();
    return;
  }
  auto changed = group->change_config(*step);
  node_.loop().want_turn();
  if (!changed) node_.log().debug(LogArea::cluster, "membership waits: {}", changed.error().text);
}

/// After this node has taken over the group, removes all members except the survivors, and the
/// queues that lived on them.
void MemberChanges::leave_behind() {
  if (!cluster_.state().taking_over) return;
  auto& broker = node_.member_app()->broker();
  std::vector<std::uint64_t> others, staying;
  for (const auto& member : cluster_.state().members) staying.push_back(member.id);
  for (const auto& member : cluster_.members()) {
    if (std::ranges::count(staying, member.id) != 0) continue;
    cluster_.warn(fmt::format("node {} is removed from the cluster", member.name));
    others.push_back(member.id);
  }
  std::vector<metadata::Command> commands =
      membership::keep_other_copies(broker.catalogue(), others);
  for (const std::uint64_t id : others) commands.emplace_back(metadata::RemoveMember{id});
  constexpr std::size_t kNamed = 1'000;
  const auto lost = membership::queues_lost(broker.catalogue(), staying);
  for (std::size_t i = 0; i < std::min(lost.size(), kNamed); ++i)
    cluster_.warn(fmt::format("{} '{}' in vhost '{}' is lost: no remaining node has a copy",
                              lost[i]->delays ? "the store of delayed exchange" : "queue",
                              lost[i]->name, lost[i]->vhost));
  if (!lost.empty())
    cluster_.warn(
        fmt::format("{} queues without a copy on a remaining node are deleted", lost.size()));
  std::weak_ptr<char> alive = alive_;
  const auto finish = [this, alive](const Result<void>& removed) {
    if (alive.expired() || node_.member_app() == nullptr) return;
    membership::LocalState state = cluster_.state();
    state.taking_over = false;
    const Result<void> put = removed ? cluster_.put_state(std::move(state)) : removed;
    if (put) return cluster_.members_changed();
    // If the flag stayed set, a later start would remove the nodes that had joined by then. The
    // write is therefore retried, and no node may join meanwhile.
    node_.log().error(
        LogArea::cluster,
        "recovery without a majority is not complete: {}. It is retried every {} s; no "
        "node can join until it succeeds",
        put.error().text, kAgainMs / 1000);
    cluster_.after(kAgainMs, [this, alive] {
      if (!alive.expired() && node_.member_app() != nullptr) leave_behind();
    });
  };
  if (commands.empty()) return finish({});
  broker.apply_all(std::move(commands), finish);
}

/// Removes the members that forget_cluster_node --offline named while this node was stopped, now
/// that there is a majority.
void MemberChanges::forget_asked() {
  if (cluster_.state().forget.empty() || cluster_.state().taking_over) return;
  // Each name is removed from the list once it is decided. The others are retried at the next
  // start.
  const auto decided = [this](const std::string& name) {
    membership::LocalState state = cluster_.state();
    std::erase(state.forget, name);
    if (auto put = cluster_.put_state(std::move(state)); !put) cluster_.warn(put.error().text);
  };
  for (const auto& name : std::vector<std::string>(cluster_.state().forget)) {
    const auto known = cluster_.members();
    auto member = membership::may_forget(known, cluster_.self_name(), name, false);
    if (!member) {
      cluster_.warn("forget_cluster_node --offline " + name + ": " + member.error().text);
      decided(name);
      continue;
    }
    cluster_.ask(name, "cluster_probe", {}, node_.settings().cluster.status_timeout_ms,
                 [this, name, decided, id = member->node_id,
                  alive = std::weak_ptr<char>(alive_)](Result<json::value> answer) {
                   if (alive.expired() || node_.app() == nullptr) return;
                   const auto view = answer ? membership::view_from_json(*answer)
                                            : Result<membership::NodeView>(answer.error());
                   if (view && view->app_running && view->node_id == id) {
                     decided(name);
                     return cluster_.warn("forget_cluster_node --offline " + name +
                                          ": the node runs, so it stays a member");
                   }
                   dismiss(id, [this, name, decided](const Result<void>& removed) {
                     if (removed) decided(name);
                     cluster_.warn("forget_cluster_node --offline " + name + ": " +
                                   (removed ? "done" : removed.error().text));
                   });
                 });
  }
}

}  // namespace warren::server
