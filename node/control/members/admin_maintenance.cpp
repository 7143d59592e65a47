// Control methods around planned stops: maintenance, and whether this node may go.

#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <memory>
#include <vector>

#include "base/plumbing/json_reader.h"
#include "cluster/lifecycle/lifecycle.h"
#include "cluster/membership/fault_tolerance.h"
#include "cluster/membership/stop_deadlock.h"
#include "cluster/membership/votes.h"
#include "node/app/app.h"
#include "node/app/maintenance.h"
#include "node/control/admin.h"
#include "node/control/admin_values.h"
#include "node/control/copies/copy_lag.h"
#include "node/queues/logs/group_members.h"
#include "node/queues/logs/queue_groups.h"
#include "node/runtime/copy_comparison.h"

namespace warren::server {

namespace {

namespace json = boost::json;
using membership::Need;

/// Calls `then` when the other nodes know whether this node accepts leaderships. A node that does
/// not answer learns it with its next poll.
void tell_others(const AdminCall& call, std::function<void()> then) {
  call.node.cluster().peer_status().tell_members(
      call.within(call.node.settings().cluster.status_timeout_ms), std::move(then));
}

struct DrainProgress {
  Millis began_at{0};
  Millis progress_at{0};  ///< when `fewest` was reached
  std::size_t fewest{std::numeric_limits<std::size_t>::max()};
};

/// Waits for as long as the number of groups keeps falling, within the caller's time limit.
void await_handed_over(const AdminCall& call, DrainProgress progress) {
  if (!call.goes_on()) return;
  constexpr Millis kPatience = 10'000, kToAnswer = 300;
  const Millis now = call.node.loop().steady_ms();
  const std::size_t left =
      call.app->maintenance().draining()
          ? call.node.cluster().lifecycle().vote_hand_over().groups_to_hand_over()
          : 0;
  if (left == 0) return call.sink->done(json::object{});
  if (left < progress.fewest) progress = {progress.began_at, now, left};
  if (call.app->queue_groups().members().backlogs().is_logging()) progress.progress_at = now;
  const Millis longest =
      progress.progress_at - progress.began_at + kPatience + call.app->queue_groups().syncs_ms(24);
  if (now < progress.began_at + call.within(longest) - kToAnswer)
    return later(call.node, call.sink, 20, [call, progress] { await_handed_over(call, progress); });
  const std::string text = fmt::format(
      "{} queues still have their leader or a needed vote on this node. Before you stop it, type: "
      "rabbitmq-upgrade await_online_quorum_plus_one",
      left);
  call.sink->fail(Errc::unavailable, text);
}

void drain(AdminCall& call) {
  const std::int64_t spread = call.number("spread", call.node.settings().cluster.drain_spread_s);
  if (spread < 0 || spread > 3600)
    return call.sink->fail(Errc::invalid_argument, "--spread must be between 0 and 3600 seconds");
  if (auto why = membership::last_sound_copy_text(call.app->group()->table()); !why.empty())
    return call.sink->fail(Errc::unavailable, std::move(why));
  call.node.cluster().lifecycle().vote_hand_over().about_to_rest(
      [call, spread, since = call.node.loop().steady_ms()](const Result<void>& put) {
        if (!put) return call.sink->fail(put.error());
        if (!call.goes_on()) return;
        call.app->maintenance().drain(spread * 1000);
        tell_others(call, [call, since] { await_handed_over(call, {.began_at = since}); });
      });
}

void revive(AdminCall& call) {
  if (call.node.state_writer().busy())  // a drain may be about to begin
    return later(call.node, call.sink, 20, [again = call]() mutable {
      if (again.goes_on()) revive(again);
    });
  if (auto back = call.app->maintenance().revive(); !back) return call.sink->fail(back.error());
  tell_others(call, [sink = call.sink] { sink->done(json::object{}); });
}

/// The reason why the check does not apply; empty if it does.
std::string moot(const Node& node, const App& app) {
  const std::string& name = node.settings().node_name;
  if (app.maintenance().draining())
    return fmt::format("Node {} seems to be in maintenance mode, the check does not apply", name);
  if (app.group()->config().members().size() < 2)
    return fmt::format(
        "Node {} seems to be the only one in a single node cluster, the check does not apply",
        name);
  return "";
}

/// A node in maintenance may stop even if other nodes are down. It waits only for replicas that are
/// catching up.
void ask_critical(const AdminCall& call, Need need, LagAnswer done) {
  const bool draining = call.app->maintenance().draining();
  if (call.broker().catalogue().members().size() < 2) return done("");
  if (draining || need == Need::other_copy)
    if (auto why = membership::last_sound_copy_text(call.app->group()->table()); !why.empty())
      return done(std::move(why));
  if (draining || need == Need::other_copy || need == Need::rebuilt)
    return ask_lag(call, {.need = need, .only_running = draining}, std::move(done));
  if (need == Need::majority) return ask_quorum_health(call, std::move(done));
  ask_quorum_critical(call, need, [call, done = std::move(done)](std::string why) {
    if (!why.empty()) return done(std::move(why));
    ask_lag(call, {Need::rebuilt}, done);
  });
}

template <Need need>
void check_critical(AdminCall& call) {
  ask_critical(call, need, [call](std::string why) {
    if (!why.empty()) return call.sink->fail(Errc::unavailable, std::move(why));
    const char* none = need == Need::other_copy
                           ? "classic mirrored queues without online synchronised mirrors"
                           : "quorum queues with minimum quorum";
    std::string text = moot(call.node, *call.app);
    if (text.empty())
      text = fmt::format("Node {} reported no {}", call.node.settings().node_name, none);
    call.sink->done(json::object{{"message", std::move(text)}});
  });
}

void stop_intent(AdminCall& call) {
  const App* app = call.node.app();
  const bool leaves =
      call.node.app_stops() ||
      (app != nullptr && (app->maintenance().draining() || app->maintenance().has_stop_wait()));
  call.sink->done(json::object{{"leaves", leaves}});
}

membership::StopIntent stop_intent_in(const transport::NodeAnswer& one) {
  using enum membership::StopIntent;
  if (!one.answer) return silent;
  const json::object* said = one.answer->result.if_object();
  return said != nullptr && flag_in(*said, "leaves") ? leaves : stays;
}

struct StopWait {
  std::shared_ptr<const void> token;
  membership::StopDeadlock deadlock{};
};

/// Passes `why` on, unless waiting longer is useless. The call then fails, so that no script takes
/// the end of the wait for a permission.
void fail_if_all_pods_leave(const AdminCall& call, const std::shared_ptr<StopWait>& wait,
                            const std::string& why, const LagAnswer& done) {
  if (why.empty() || !call.node.settings().cluster.in_kubernetes) return done(why);
  call.node.cluster().ask_members(
      call.node.cluster().other_names(), "stop_intent", {},
      call.within(call.node.settings().cluster.status_timeout_ms),
      [=](const std::vector<transport::NodeAnswer>& answers) {
        if (!call.goes_on()) return;
        std::vector<membership::StopIntent> others(answers.size());
        std::ranges::transform(answers, others.begin(), stop_intent_in);
        if (!wait->deadlock.is_stuck(others, call.node.loop().steady_ms())) return done(why);
        call.sink->fail(Errc::unavailable,
                        "the wait ends, because every other pod is gone or about to stop. The node "
                        "is still critical: " +
                            why);
      });
}

template <Need need>
void await_not_critical(AdminCall& call) {
  const auto wait = std::make_shared<StopWait>(StopWait{call.app->maintenance().begin_stop_wait()});
  await_no_reason(call, "time is up, and the node is still critical",
                  [wait](const AdminCall& again, const LagAnswer& done) {
                    ask_critical(again, need, [=](const std::string& why) {
                      fail_if_all_pods_leave(again, wait, why, done);
                    });
                  });
}

void copy_digests(AdminCall& call) {
  call.node.copy_comparison().answer(
      call.args, [sink = call.sink](json::object answer) { sink->done(std::move(answer)); });
}

}  // namespace

void add_maintenance_methods(AdminTable& table) {
  table["drain"] = {Needs::app, drain};
  table["revive"] = {Needs::app, revive};
  table["check_if_node_is_quorum_critical"] = reading(Needs::app, check_critical<Need::majority>);
  table["check_if_node_is_mirror_sync_critical"] =
      reading(Needs::app, check_critical<Need::other_copy>);
  table["await_online_quorum_plus_one"] = reading(Needs::app, await_not_critical<Need::plus_one>);
  table["await_rebuilt_copies"] = reading(Needs::app, await_not_critical<Need::rebuilt>);
  table["await_online_synchronized_mirror"] =
      reading(Needs::app, await_not_critical<Need::other_copy>);
  table["stop_intent"] = reading(Needs::nothing, stop_intent);
  table["member_lag"] = reading(Needs::app, member_lag);
  table["copy_digests"] = {Needs::app, copy_digests};
  table["set_copy_aside"] = {Needs::app, [](AdminCall& call) {
                               call.sink->done(answer_set_copy_aside(*call.app, call.args));
                             }};
}

}  // namespace warren::server
