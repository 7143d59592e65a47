#include "cluster/lifecycle/member_changes.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "cluster/membership/duties.h"
#include "cluster/membership/fault_tolerance.h"
#include "cluster/membership/node_tags.h"
#include "cluster/membership/reconcile.h"
#include "cluster/membership/voter_choice.h"
#include "cluster/membership/witness_role.h"
#include "cluster/metadata/zones.h"

namespace warren::lifecycle {

namespace json = boost::json;

namespace {

constexpr Millis kLeavePollMs = 50;
constexpr Millis kAgainMs = 3'000;

}  // namespace

membership::LostIdentity::Facts group_facts(const Member& app) {
  using Group = membership::LostIdentity::Group;
  const auto queue = [&app](metadata::QueueUid uid) {
    const raft::Core* core = app.replica().core(uid);
    return Group{app.leader_of(uid), core == nullptr ? nullptr : &core->config()};
  };
  const raft::Core* core = app.metadata_core();
  const Group metadata = core == nullptr ? Group{} : Group{core->leader(), &core->config()};
  return {app.catalogue(), app.standings(), metadata, queue,
          [&table = app.table()](metadata::QueueUid uid) { return table.copy_standings(uid); }};
}

/// Turns the request into one that replaces the member of the same name, if there is one.
Result<membership::JoinRequest> MemberChanges::as_replacement(membership::JoinRequest request) {
  request.takes_name = false;
  const Member& app = *host_.member();
  const auto* former = app.catalogue().find_member(std::string_view(request.name));
  if (former == nullptr || former->node_id == request.node_id) return request;
  const auto may = lost_identity_.may_replace(*former, group_facts(app), host_.now());
  if (!may) return may.error();
  request.replaces = former->node_id;
  request.lost = true;
  return request;
}

void MemberChanges::admit(const membership::JoinRequest& request,
                          std::function<void(Result<membership::Admission>)> done) {
  if (request.takes_name) {
    const auto replacement = as_replacement(request);
    return replacement ? admit(*replacement, std::move(done)) : done(replacement.error());
  }
  if (env_.state().taking_over)
    return done(make_error(
        Errc::unavailable,
        env_.self_name() +
            " goes on alone and has not removed the other members yet; its log says why. "
            "Try again later"));
  if (auto fit = membership::flags_fit(request.flags, roster_.flags()); !fit) {
    env_.warn("refused to let " + request.name + " join: " + fit.error().text);
    return done(fit.error());
  }
  if (request.witness)
    if (auto may = membership::may_be_witness(request.name, roster_.members()); !may)
      return done(may.error());
  const metadata::PutMember put = membership::entry_of(request);
  const std::uint64_t replaces = put.replaces;
  if (const auto& catalogue = host_.member()->catalogue();
      catalogue.find_member(std::string_view(request.name)) == nullptr)
    if (auto room = membership::has_room_for_member(catalogue); !room) return done(room.error());
  if (auto may = membership::may_dismiss(host_.member()->catalogue(), host_.counted(), replaces);
      !may)
    return done(may.error());
  if (auto may = membership::may_go(host_.member()->table(), replaces); !may)
    return done(may.error());
  if (request.lost) {
    if (auto may = membership::may_replace_lost(host_.member()->catalogue(), replaces); !may)
      return done(may.error());
    env_.warn(request.name + " has given up its store and joins again as a new member");
  }
  std::weak_ptr<char> alive = alive_;
  std::vector<metadata::Command> commands =
      membership::keep_other_copies(host_.member()->catalogue(), {replaces});
  commands.emplace_back(put);
  host_.member()->apply_all(std::move(commands), [this, alive, replaces, done = std::move(done)](
                                                     const Result<void>& result) {
    if (!result) return done(result.error());
    if (alive.expired()) return;
    const auto answer = [this, done](const Result<void>& removed) {
      if (!removed) return done(removed.error());
      done(membership::Admission{env_.state().cluster_id, env_.state().cluster_name,
                                 roster_.members(), env_.state().formerly, env_.state().founding});
    };
    if (replaces == 0) return answer({});
    await_removed(raft::NodeId(replaces), host_.now() + host_.options().metadata_timeout_ms,
                  answer);
  });
}

void MemberChanges::dismiss(const std::string& node_id, Completion done) {
  const std::uint64_t number = membership::member_number(node_id);
  std::weak_ptr<char> alive = alive_;
  if (auto may = membership::may_dismiss(host_.member()->catalogue(), host_.counted(), number);
      !may)
    return done(may);
  if (auto may = membership::may_go(host_.member()->table(), number); !may) return done(may);
  std::vector<metadata::Command> commands =
      membership::keep_other_copies(host_.member()->catalogue(), {number});
  commands.emplace_back(metadata::RemoveMember{number});
  host_.member()->apply_all(std::move(commands), [this, alive, number, done = std::move(done)](
                                                     const Result<void>& result) {
    // On a repeated request, the member is already off the list but may still be in the group.
    if (!result && (alive.expired() || result.error().code != Errc::not_found ||
                    !host_.counted().config.is_member(raft::NodeId(number))))
      return done(result);
    if (alive.expired()) return;
    await_removed(raft::NodeId(number), host_.now() + host_.options().metadata_timeout_ms, done);
  });
}

/// A leaving node may stop only when the group no longer depends on it.
void MemberChanges::await_removed(raft::NodeId node, Millis until, Completion done) {
  Member* app = host_.member();
  if (app == nullptr)
    return done(make_error(Errc::unavailable, "the broker on this node is stopping"));
  const raft::Core* core = app->metadata_core();
  if (!core->config().is_member(node) && !core->config_pending()) return done({});
  if (host_.now() >= until)
    return done(
        make_error(Errc::timeout,
                   "the node is off the list of members, but the metadata group still counts "
                   "it: a majority of the disc nodes does not answer"));
  env_.after(kLeavePollMs,
             [this, alive = std::weak_ptr<char>(alive_), node, until, done = std::move(done)] {
               if (!alive.expired()) await_removed(node, until, done);
             });
}

void MemberChanges::announce_tags(Member& app) {
  constexpr Millis kRetryMs = 2'000;
  const auto& tags = host_.options().node_tags;
  const auto& catalogue = app.catalogue();
  auto put = membership::tag_announcement(app.self().value, tags, catalogue);
  if (!put || host_.now() < announce_at_ || !app.knows_leader()) return;
  announce_at_ = host_.now() + kRetryMs;
  app.apply(*put, [](const Result<void>&) {});
}

/// One step of the group's membership towards the catalogue's list, while this node leads.
void MemberChanges::reconcile(const std::function<bool(raft::NodeId)>& is_omitted) {
  Member* app = host_.member();
  if (app != nullptr && !env_.state().taking_over) announce_tags(*app);
  // While the state file says so, a restart takes the group over again. Until that ends, no other
  // member may get a vote.
  if (app == nullptr || !app->leads() || env_.state().taking_over) return;
  const membership::Look look = membership::look_at(
      app->standings(), membership::GroupKind::metadata,
      [app](raft::NodeId node) { return membership::caught_up(*app->metadata_core(), node); });
  const auto is_lost = [&](raft::NodeId node) {
    return app->standings().of(node).has(membership::Reason::long_absent) ||
           (is_omitted && is_omitted(node));
  };
  const auto& catalogue = app->catalogue();
  const auto step = membership::next_metadata_step(catalogue.members(), app->counted().config,
                                                   app->self(), look, is_lost);
  if (!step) {
    const auto heir = membership::better_metadata_leader(app->catalogue().members(),
                                                         app->counted().config, app->self(), look);
    if (heir && app->replica().transfer(kMetadataGroup, *heir)) host_.scheduler().want_turn();
    return;
  }
  auto changed = app->change_config(*step);
  host_.scheduler().want_turn();
  if (!changed) host_.log().debug(LogArea::cluster, "membership waits: {}", changed.error().text);
}

/// After this node has taken over the group, removes all members except the survivors, and the
/// queues that lived on them.
void MemberChanges::leave_behind() {
  if (!env_.state().taking_over) return;
  Member& app = *host_.member();
  std::vector<std::uint64_t> others, staying;
  for (const auto& member : env_.state().members) staying.push_back(member.id);
  for (const auto& member : roster_.members()) {
    if (std::ranges::count(staying, member.id) != 0) continue;
    env_.warn(fmt::format("node {} is removed from the cluster", member.name));
    others.push_back(member.id);
  }
  std::vector<metadata::Command> commands = membership::keep_other_copies(app.catalogue(), others);
  for (const std::uint64_t id : others) commands.emplace_back(metadata::RemoveMember{id});
  constexpr std::size_t kNamed = 1'000;
  const auto lost = membership::queues_lost(app.catalogue(), staying);
  for (std::size_t i = 0; i < std::min(lost.size(), kNamed); ++i)
    env_.warn(fmt::format("{} '{}' in vhost '{}' is lost: no remaining node has a copy",
                          lost[i]->delays ? "the store of delayed exchange" : "queue",
                          lost[i]->name, lost[i]->vhost));
  if (!lost.empty())
    env_.warn(fmt::format("{} queues without a copy on a remaining node are deleted", lost.size()));
  std::weak_ptr<char> alive = alive_;
  const auto finish = [this, alive](const Result<void>& removed) {
    if (alive.expired() || host_.member() == nullptr) return;
    membership::LocalState state = env_.state();
    state.taking_over = false;
    const Result<void> put = removed ? env_.put_state(std::move(state)) : removed;
    if (put) return roster_.members_changed();
    // If the flag stayed set, a later start would remove the nodes that had joined by then. The
    // write is therefore retried, and no node may join meanwhile.
    host_.log().error(
        LogArea::cluster,
        "recovery without a majority is not complete: {}. It is retried every {} s; no "
        "node can join until it succeeds",
        put.error().text, kAgainMs / 1000);
    env_.after(kAgainMs, [this, alive] {
      if (!alive.expired() && host_.member() != nullptr) leave_behind();
    });
  };
  if (commands.empty()) return finish({});
  app.apply_all(std::move(commands), finish);
}

/// Removes the members that forget_cluster_node --offline named while this node was stopped, now
/// that there is a majority.
void MemberChanges::forget_asked() {
  if (env_.state().forget.empty() || env_.state().taking_over) return;
  // Each name is removed from the list once it is decided. The others are retried at the next
  // start.
  const auto decided = [this](const std::string& name) {
    membership::LocalState state = env_.state();
    std::erase(state.forget, name);
    if (auto put = env_.put_state(std::move(state)); !put) env_.warn(put.error().text);
  };
  for (const auto& name : std::vector<std::string>(env_.state().forget)) {
    const auto known = roster_.members();
    auto member = membership::may_forget(known, env_.self_name(), name, false);
    if (!member) {
      env_.warn("forget_cluster_node --offline " + name + ": " + member.error().text);
      decided(name);
      continue;
    }
    env_.ask(name, "cluster_probe", {}, host_.options().status_timeout_ms,
             [this, name, decided, id = member->node_id,
              alive = std::weak_ptr<char>(alive_)](Result<json::value> answer) {
               if (alive.expired() || !host_.serves()) return;
               const auto view = answer ? membership::view_from_json(*answer)
                                        : Result<membership::NodeView>(answer.error());
               if (view && view->app_running && view->node_id == id) {
                 decided(name);
                 return env_.warn("forget_cluster_node --offline " + name +
                                  ": the node runs, so it stays a member");
               }
               dismiss(id, [this, name, decided](const Result<void>& removed) {
                 if (removed) decided(name);
                 env_.warn("forget_cluster_node --offline " + name + ": " +
                           (removed ? "done" : removed.error().text));
               });
             });
  }
}

}  // namespace warren::lifecycle
