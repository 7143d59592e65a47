#include "cluster/lifecycle/lifecycle.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>

#include "base/audit.h"
#include "cluster/membership/voter_choice.h"
#include "cluster/replica/health/health_monitor.h"

namespace warren::lifecycle {

namespace json = boost::json;

namespace {

constexpr std::string_view kAdviceWithoutMembers =
    "if those members are only down, start them. If all of them have been replaced by other hosts, "
    "this node is no longer a member, and its data is untouched: stop it, move its data directory "
    "aside, and let it join as a new node. 'rabbitmqctl force_boot' would found a second cluster";

MemberExpiry::View expiry_view(const Host& host, const PeerStatus& status,
                               const DiscoveryWatch& watch) {
  const Member* app = host.serving_member();
  if (app == nullptr) return {};
  std::set<std::string> heard;
  for (const auto& [id, member] : app->catalogue().members())
    if (const auto* brief = status.last_brief(id); brief != nullptr && brief->hears)
      heard.insert(brief->hears->begin(), brief->hears->end());
  MemberExpiry::View view{app->knows_leader() && app->without_majority_ms() == 0, app->leads(), {}};
  const membership::Counted counted = app->counted();
  for (const auto& [id, member] : app->catalogue().members())
    if (const raft::NodeId node(id); node != app->self())
      view.peers.push_back({member, app->answers(node),
                            host.is_connected(node) || heard.contains(member.name),
                            counted.config.is_voter(node), watch.agrees_to_remove(id)});
  view.is_changing = counted.changing || counted.config.joint() ||
                     std::ranges::any_of(counted.config.voters, [app](raft::NodeId voter) {
                       return app->catalogue().find_member(voter.value) == nullptr;
                     });
  return view;
}

MemberExpiry::Links expiry_links(Host& host, const PeerStatus& status, const DiscoveryWatch& watch,
                                 MemberChanges& changes) {
  const auto ask_briefs = [&host](const std::vector<std::string>& names,
                                  std::function<void(const Host::Answers&)> done) {
    host.ask_members(names, "node_brief", {}, host.options().status_timeout_ms, std::move(done));
  };
  const auto forget = [&host, &changes](const metadata::MemberDef& member,
                                        MemberExpiry::Cause cause,
                                        const std::function<void()>& done) {
    const bool has_vanished = cause == MemberExpiry::Cause::vanished;
    host.env().warn(fmt::format(
        "{} {} is being removed from the cluster, because {}", member.ram ? "RAM node" : "node",
        member.name,
        has_vanished ? "a majority cannot reach it and peer discovery no longer names it"
                     : "it has been absent for longer than warren.forget_ram_nodes_after"));
    host.record_event(AuditLine("node_expired")
                          .add("node", member.name)
                          .add("cause", has_vanished ? "vanished" : "absent")
                          .subject());
    changes.dismiss(member.node_id, [&host, done, name = member.name](const Result<void>& removed) {
      if (!removed) host.env().warn("the removal of " + name + " failed: " + removed.error().text);
      done();
    });
  };
  return {[&host] { return host.now(); },
          [&host, &status, &watch] { return expiry_view(host, status, watch); }, ask_briefs,
          forget};
}

}  // namespace

Lifecycle::Lifecycle(Host& host)
    : host_(host),
      env_(host.env()),
      operations_(host.operations()),
      member_expiry_(expiry_links(host, peer_status_, discovery_watch_, member_changes_)),
      older_cluster_watch_({env_, operations_,
                            [this](membership::LocalState state) { save_state(std::move(state)); },
                            [this] { restart_broker(); }},
                           host.options().connect_timeout_ms) {}

void Lifecycle::before_app(Completion done) {
  if (env_.state().wipe) {
    if (env_.state().keep_store.empty())
      env_.say("deletes the data of the cluster that this node left");
    membership::LocalState clean = env_.state();
    clean.wipe = false;
    clean.keep_store.clear();
    if (auto wiped = env_.wipe_data(); !wiped) return done(wiped);
    if (auto put = env_.put_state(std::move(clean)); !put) return done(put);
  }
  host_.form([this, done = std::move(done)](const Result<std::string>& formed) {
    if (!formed) return done(formed.error());
    last_resort_.before_start([this, done](const Result<std::string>& recovered) {
      if (!recovered) return done(recovered.error());
      constexpr int kAttempts = 4;
      check_then_dial(done, kAttempts);
    });
  });
}

/// A node that was forgotten learns it before it does anything in a cluster's name.
void Lifecycle::check_then_dial(Completion done, int attempts) {
  if (env_.state().taking_over) host_.set_peers(env_.state().members);
  if (env_.state().alone() || env_.state().taking_over) return done({});
  operations_.check_membership(
      [this, done = std::move(done), attempts](const Result<std::string>& known) {
        const bool removed = !known && known.error().code == Errc::conflict;
        // The node that refuses may have been too slow for the forced start's own question.
        if (removed && env_.state().force_boot && attempts > 1)
          return last_resort_.before_start(
              [this, done, attempts](const Result<std::string>& recovered) {
                if (!recovered) return done(recovered.error());
                check_then_dial(done, attempts - 1);
              });
        if (removed)
          return rejoin_.after_refusal(known.error(), [this, done](const Result<void>& joined) {
            if (joined) host_.set_peers(env_.state().members);
            done(joined);
          });
        if (!known && known.error().code == Errc::unsupported) return done(known.error());
        if (!known) {
          env_.say("starts without confirmation of its membership: " + known.error().text);
          env_.say(std::string(kAdviceWithoutMembers));
        }
        host_.set_peers(env_.state().members);
        done({});
      });
}

void Lifecycle::rebuild(const Error& damage, const Completion& done) {
  rejoin_.after_damage(damage, done);
}

void Lifecycle::app_opened() {
  Member* app = host_.member();
  if (app == nullptr || env_.state().alone() || env_.state().taking_over) return;
  host_.set_peers(membership::known_at_start(env_.state().members, app->catalogue()));
  search_while_starting(++starts_);
}

bool Lifecycle::still_starts(std::uint64_t start) const {
  return !started_ && start == starts_ && host_.member() != nullptr;
}

/// All members that this node knew may have left or been replaced while it was away.
void Lifecycle::search_while_starting(std::uint64_t start) {
  if (!still_starts(start)) return;
  constexpr Millis kRoundMs = 1'000;
  watch_leader();
  last_resort_.tick(false);
  env_.after(kRoundMs, [this, start] {
    ask_for_later_runs(start);
    search_while_starting(start);
  });
}

/// Members that know a later run of this node do not listen to this one. That is so when its data
/// was put back, and its clock is earlier than it was then.
void Lifecycle::ask_for_later_runs(std::uint64_t start) {
  constexpr Millis kPatience = 1'000;
  constexpr std::uint64_t kMost = std::uint64_t{1} << 62;
  if (!still_starts(start)) return;
  for (const std::string& name : roster_.other_names())
    env_.ask(
        name, "node_brief", {}, kPatience, [this, start, name](const Result<json::value>& brief) {
          if (!brief || !still_starts(start)) return;
          const auto said = membership::brief_from_json(*brief);
          if (!said) return;
          const std::uint64_t known =
              membership::value_named(said->incarnations, membership::to_hex(env_.state().node_id));
          if (known > kMost || known <= env_.state().incarnation) return;
          env_.warn(name +
                    " knows a later run of this node: an older copy of its data was restored, and "
                    "its clock is earlier than it was then. It starts again as a new run");
          host_.outrun(known);
        });
}

void Lifecycle::app_started() {
  roster_.introduce();
  // A forced start that was not needed must not take effect at a later start.
  if (env_.state().force_boot && !env_.state().taking_over) {
    membership::LocalState state = env_.state();
    state.force_boot = false;
    env_.say("force_boot: the request is dropped, because the cluster has a majority");
    if (auto put = env_.put_state(std::move(state)); !put) env_.warn(put.error().text);
  }
  member_changes_.leave_behind();
  member_changes_.forget_asked();
  roster_.members_changed();
  roster_.app_started();
  started_ = true;
  vote_hand_over_.set_app_started(true);
}

void Lifecycle::await_vote(std::function<void()> done) {
  constexpr Millis kLongest = 10'000;
  last_resort_.hold(true);
  await_vote_until(vote_hand_over_.limit_of(kLongest, 10), [this, done = std::move(done)] {
    last_resort_.hold(false);
    done();
  });
}

void Lifecycle::await_vote_until(Millis until, const std::function<void()>& done) {
  constexpr Millis kLookAgainMs = 50;
  const Member* app = host_.member();
  if (app == nullptr || app->metadata_core() == nullptr) return done();
  const auto [config, is_changing] = app->counted();
  const bool stands_by =
      config.is_member(app->self()) && membership::limits_voters(app->catalogue());
  const bool is_counted = !is_changing && (config.is_voter(app->self()) || stands_by);
  if ((is_counted && !env_.state().taking_over) || env_.state().ram || host_.now() >= until)
    return done();
  env_.after(kLookAgainMs, [this, until, done] { await_vote_until(until, done); });
}

void Lifecycle::tick() {
  member_changes_.reconcile(std::bind_front(&DiscoveryWatch::is_omitted, &discovery_watch_));
  lost_members_.tick();
  older_cluster_watch_.tick(host_.now());
  watch_leader();
  last_resort_.tick(true);
  absences_.tick();
  vote_hand_over_.tick();
  peer_status_.tell_news();
  two_node_failover_.tick(absences_.any_absent());
  partition_watch_.tick();
  peer_status_.ask_briefs();
  discovery_watch_.tick();
  const Options& options = host_.options();
  // A removal deletes the node's queues, which silence may do only after `net_ticktime`.
  const Millis ram_limit_ms = options.forget_ram_nodes_after_ms == 0
                                  ? 0
                                  : std::max({options.forget_ram_nodes_after_ms,
                                              options.net_ticktime_ms, options.suspect_max_ms});
  if (ram_limit_ms != 0 || options.cleanup_removes) member_expiry_.tick(ram_limit_ms);
}

void Lifecycle::watch_leader() {
  if (const auto leader = roster_.heard_leader())
    rejoin_.tick(host_.now(), *leader != 0, host_.options().cleanup_removes,
                 [this] { begin_new_run(false); });
  roster_.tick();
}

void Lifecycle::app_stopped() {
  last_resort_.closed();
  absences_.app_stopped();
  discovery_watch_.app_stopped();
  member_expiry_.app_stopped();
  roster_.app_stopped();
  peer_status_.app_stopped();
  partition_watch_.app_stopped();
  vote_hand_over_.set_app_started(false);
  ++starts_;
  started_ = false;
}

membership::NodeBrief Lifecycle::brief() const {
  membership::NodeBrief brief;
  brief.node_id = membership::to_hex(env_.state().node_id);
  brief.sequence = ++briefs_made_;
  brief.running = host_.serves();
  brief.stops = host_.app_stops();
  brief.lost_entries = lost_members_.lost_here();
  brief.is_cut = partition_watch_.is_cut();
  brief.is_fit_to_lead = partition_watch_.is_fit_to_lead();
  brief.flags = roster_.flags();
  // The app is consulted even while it stops, so that the node is not given its vote back then.
  if (host_.member() == nullptr) return brief;
  const Member& member = *host_.member();
  brief.in_maintenance = member.is_resting();
  brief.disc_stalls = member.replica().health().disc_stalls();
  brief.hears = heard_members(member);
  brief.vanished = discovery_watch_.opinions();
  brief.ended = absences_.proven_ends();
  return brief;
}

membership::NodeView Lifecycle::view(bool is_booting) const {
  membership::NodeView view = roster_.view(is_booting);
  view.copy = last_resort_.report();
  return view;
}

/// A process that was restored from a snapshot would use sequence numbers a second time.
void Lifecycle::begin_new_run(bool was_put_back) {
  if (host_.app_stops()) return;
  if (still_starts(starts_)) return host_.outrun(env_.state().incarnation);
  if (!host_.serves()) return;
  if (was_put_back)
    env_.warn(
        "this node was put back to an earlier moment, as by a snapshot of its machine; it stops "
        "its broker and starts it again");
  host_.stop_app([this] { start_broker_again(host_); });
}

void Lifecycle::save_state(membership::LocalState state) {
  host_.put_state_soon(std::move(state), [this](const Result<void>& written) {
    if (!written) env_.warn("peer discovery: " + written.error().text);
  });
}

/// The work is posted, because the caller may still use the app.
void Lifecycle::restart_broker() {
  constexpr Millis kLastStartEndsMs = 200;  // the previous start may still be waiting for its vote
  const auto start = [this, node_id = env_.state().node_id] {
    if (env_.state().node_id != node_id || operations_.busy()) return;
    host_.start_app([this](const Result<void>& started) {
      if (!started) env_.say("the broker stays stopped: " + started.error().text);
    });
  };
  host_.scheduler().defer([this, start] {
    if (!host_.serves() || host_.app_stops()) return;
    host_.stop_app([this, start] { env_.after(kLastStartEndsMs, start); });
  });
}

}  // namespace warren::lifecycle
