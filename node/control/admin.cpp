#include "node/control/admin.h"

#include <algorithm>
#include <boost/asio/steady_timer.hpp>
#include <utility>

#include "base/error_cause.h"
#include "base/memory/answer_charge.h"
#include "base/plumbing/json_reader.h"
#include "node/control/repair/admin_damage.h"
#include "node/control/mqtt/admin_mqtt_state.h"
#include "node/control/streams/admin_stream_clients.h"
#include "node/control/admin_values.h"
#include "node/control/alteration/admin_alteration.h"
#include "node/control/audited_call.h"
#include "node/control/listings/await_leaders.h"
#include "node/control/backup/admin_backup.h"
#include "node/control/balancing/admin_balancing.h"
#include "node/control/listings/cluster_listing.h"
#include "node/control/definitions/admin_definitions.h"
#include "node/control/rebalance/admin_rebalance.h"
#include "node/control/federation/admin_federation.h"
#include "node/control/messages/peek.h"
#include "node/control/migration/admin_migration.h"
#include "node/control/repair/faulty_queues.h"
#include "node/control/resources/publisher_waits.h"
#include "node/control/standby/admin_standby.h"
#include "node/control/timeline/event_listing.h"
#include "node/control/verdict/verdict_survey.h"
#include "node/control/views/policy_ties.h"
#include "node/control/views/queue_problems.h"
#include "node/control/views/stream_positions.h"
#include "node/control/views/unroutable_keys.h"

namespace warren::server {

namespace json = boost::json;

std::string AdminCall::text(std::string_view key, std::string fallback) const {
  return text_in(args, key, fallback);
}

bool AdminCall::flag(std::string_view key) const { return flag_in(args, key); }

std::int64_t AdminCall::number(std::string_view key, std::int64_t fallback) const {
  return integer_in(args, key, fallback);
}

std::vector<std::string> AdminCall::vhosts() const {
  if (value_in(args, "vhosts").is_array()) return texts_in(args, "vhosts");
  if (!flag("all_vhosts")) return {vhost()};
  std::vector<std::string> out;
  for (const auto& [name, vhost] : broker().catalogue().vhosts()) out.push_back(name);
  return out;
}

std::weak_ptr<const void> AdminCall::life_of(const App* app) {
  return app == nullptr ? std::weak_ptr<const void>() : app->life();
}

bool AdminCall::goes_on() const {
  if (app_runs()) return true;
  sink->fail(Errc::unavailable, "app_not_running: the broker on this node is stopping", Cause::app_not_running);
  return false;
}

void AdminCall::in_slices(std::string cause, std::function<bool(const AdminCall&)> step) const {
  node.loop().background_tasks().add(std::move(cause), [call = *this, step = std::move(step)] {
    if (call.sink->closed() || !call.goes_on()) return false;
    if (step(call)) return true;
    call.sink->done(json::object{});
    return false;
  });
}

Millis AdminCall::within(Millis longest) const {
  const Millis wait = sink->deadline_ms();
  return wait <= 0 ? longest : std::min(wait, longest);
}

const AdminTable& admin_methods() {
  static const AdminTable table = [] {
    AdminTable all;
    add_flag_methods(all);
    add_lifecycle_methods(all);
    add_list_methods(all);
    add_exchange_methods(all);
    add_queue_methods(all);
    add_alteration_methods(all);
    add_policy_tie_methods(all);
    add_queue_problem_methods(all);
    add_unroutable_key_methods(all);
    add_timeline_methods(all);
    add_verdict_methods(all);
    add_stream_position_methods(all);
    add_access_methods(all);
    add_policy_methods(all);
    add_definitions_methods(all);
    add_status_methods(all);
    add_maintenance_methods(all);
    add_cluster_methods(all);
    add_node_methods(all);
    add_host_methods(all);
    add_stream_methods(all);
    add_replica_methods(all);
    add_rebalance_methods(all);
    add_balancing_methods(all);
    add_stream_queue_methods(all);
    add_recovery_methods(all);
    add_damage_methods(all);
    add_fault_methods(all);
    add_explain_methods(all);
    add_peek_methods(all);
    add_wait_methods(all);
    add_thread_methods(all);
    add_message_methods(all);
    add_contents_methods(all);
    add_shovel_methods(all);
    add_federation_methods(all);
    add_backup_methods(all);
    add_mqtt_state_methods(all);
    add_stream_client_methods(all);
    add_migration_methods(all);
    add_standby_methods(all);
    return all;
  }();
  return table;
}

const AdminMethod* find_admin_method(std::string_view name) {
  const auto found = admin_methods().find(name);
  return found == admin_methods().end() ? nullptr : &found->second;
}

void later(Node& node, const std::shared_ptr<transport::CallSink>& sink, Millis ms,
           std::function<void()> then) {
  auto timer =
      std::make_shared<boost::asio::steady_timer>(node.loop().io(), std::chrono::milliseconds(ms));
  timer->async_wait([timer, &node, sink, then = std::move(then)](boost::system::error_code ec) {
    node.loop().refresh();
    if (!ec && !sink->closed()) then();
  });
}

namespace {

bool needs_app(const AdminMethod& method) {
  return method.needs == Needs::app || method.needs == Needs::app_and_vhost;
}

bool is_cluster_wide(const AdminMethod& method, const AdminCall& call) {
  return method.merge != nullptr && call.app != nullptr && !call.flag("local_only") &&
         !call.flag("local") && call.node.cluster().members().size() > 1;
}

/// The queue that the call would purge or delete now, or 0. A later queue of that name must stay.
metadata::QueueUid queue_to_empty(const std::string& method, const AdminCall& call) {
  if (method != "purge_queue" && method != "delete_queue") return 0;
  const auto* queue = call.broker().catalogue().find_queue(call.vhost(), call.text("name"));
  return queue == nullptr ? 0 : queue->uid;
}

/// Requires: `method` is in admin_methods(), and so outlives the call.
void carry_out(Node& node, const std::string& name, const AdminMethod& method, json::object args,
               const std::shared_ptr<transport::CallSink>& sink, bool caught_up, Millis waited_ms = 0) {
  AdminCall call{node, node.app(), std::move(args), sink};
  if (needs_app(method) && call.app == nullptr)
    return sink->fail(Errc::unavailable, "app_not_running: the broker on this node is stopped", Cause::app_not_running);
  if (method.needs == Needs::stopped_app && call.app != nullptr)
    return sink->fail(Errc::conflict, "app_running: stop the broker on this node first", Cause::app_running);
  if (method.needs == Needs::app_and_vhost && !call.flag("all_vhosts") &&
      call.broker().catalogue().find_vhost(call.vhost()) == nullptr)
    return sink->fail(Errc::not_found, "Virtual host '" + call.vhost() + "' does not exist", Cause::no_such_vhost);
  if (needs_app(method) && method.awaits == Awaits::catalogue && !caught_up &&
      call.app->broker().env().may_be_behind()) {
    const metadata::QueueUid target = queue_to_empty(name, call);
    auto kept = std::make_shared<json::object>(std::move(call.args));
    return call.app->broker().env().catch_up([&node, name, &method, kept, sink, target, since = node.loop().steady_ms()](bool) {
      const Millis delay_ms = node.loop().steady_ms() - since;
      if (method.effect != Effect::reads && has_gone_after_delay(sink->caller().requester, delay_ms))
        return sink->fail(Errc::cancelled, "the call was delayed and its caller has gone; nothing was changed");
      if (is_request_delayed(delay_ms) && target != 0 && node.app() != nullptr && node.app()->broker().catalogue().find_queue(target) == nullptr)
        return sink->fail(Errc::not_found, "the queue was deleted while the call waited; nothing was changed");
      carry_out(node, name, method, std::move(*kept), sink, true);
    });
  }
  if (is_cluster_wide(method, call) && !has_room_to_gather(node, name)) {
    constexpr Millis kRetryMs = 20, kPatienceMs = 10'000;
    if (waited_ms >= kPatienceMs) return sink->fail(Errc::unavailable, std::string(kNoRoomForAnswer));
    return later(node, sink, kRetryMs, [&node, name, &method, args = std::move(call.args), sink, waited_ms] {
      carry_out(node, name, method, args, sink, true, waited_ms + kRetryMs);
    });
  }
  if (is_cluster_wide(method, call)) call.sink = begin_cluster_listing(call, name, method.merge);
  call.sink = audited(node.log(), name, call.args, std::move(call.sink));
  const LongTurns::Watch watch(node.loop().long_turns(), name);
  method.run(call);
}

}  // namespace

void handle_admin_call(Node& node, const std::string& method, json::object args,
                       const std::shared_ptr<transport::CallSink>& sink) {
  const std::string meant = text_in(args, "of_cluster");
  if (!meant.empty() && meant != membership::to_hex(node.local_state().cluster_id))
    return sink->fail(Errc::unavailable,
                      "inconsistent_cluster: a node of another cluster runs under the name " +
                          node.settings().node_name);
  const AdminMethod* found = find_admin_method(method);
  if (found == nullptr)
    return sink->fail(Errc::unsupported,
                      "this node does not know the control method '" + method + "'");
  if (found->normalise != nullptr) found->normalise(args);
  // With `local_only` another member asks, and that member has waited already.
  if (found->awaits != Awaits::leaders || flag_in(args, "local_only"))
    return carry_out(node, method, *found, std::move(args), sink, false);
  await_leaders(node, [&node, method, found, args = std::move(args), sink] {
    carry_out(node, method, *found, args, sink, false);
  });
}

}  // namespace warren::server
