// Lists bindings, closes connections, and purges, pauses and deletes queues.

#include <fmt/format.h>

#include <algorithm>

#include "base/feature_list.h"
#include "cluster/metadata/walk.h"
#include "node/broker/attribution.h"
#include "node/broker/client.h"
#include "node/broker/oversight/queue_protection.h"
#include "node/control/admin.h"
#include "node/control/admin_values.h"
#include "node/control/clients/client_lists.h"
#include "node/control/row_mergers.h"

namespace warren::server {

namespace json = boost::json;

namespace {

void list_bindings(AdminCall& call) {
  const auto row = [](const AdminCall& call, const std::string& source,
                      const std::string& destination, bool to_queue, const std::string& key,
                      json::array arguments) {
    call.sink->row({{"source_name", source},
                    {"source_kind", "exchange"},
                    {"destination_name", destination},
                    {"destination_kind", to_queue ? "queue" : "exchange"},
                    {"routing_key", key},
                    {"arguments", std::move(arguments)},
                    {"vhost", call.vhost()}});
  };
  call.in_slices("list_bindings", [row, implicit = true, queues = metadata::Walk<std::string>(),
                                   bindings = metadata::Walk<metadata::BindingKey>()](
                                      const AdminCall& call) mutable {
    const auto* vhost = call.broker().catalogue().find_vhost(call.vhost());
    if (vhost == nullptr) return false;
    if (implicit) {
      implicit = queues.some(vhost->queues, 1, [&](const auto& name, const auto&) {
        row(call, "", name, true, name, {});
      });
      return true;
    }
    return bindings.some(vhost->bindings, 1, [&](const auto&, const auto& def) {
      row(call, def.source, def.destination, def.to_queue, def.routing_key,
          table_json(def.arguments));
    });
  });
}

std::size_t close_sessions(AdminCall& call, const std::function<bool(broker::Client&)>& chosen,
                           std::size_t limit) {
  const std::string reason = call.text("reason");
  std::vector<broker::Client*> doomed;
  for (const auto& [id, session] : call.broker().sessions())
    if (doomed.size() < limit && chosen(*session)) doomed.push_back(session);
  for (broker::Client* session : doomed) session->close(broker::CloseReason::by_operator, reason);
  return doomed.size();
}

/// After this node's connections are closed, asks all other nodes in parallel to close theirs.
/// Silent nodes are not waited for.
void close_on_others(AdminCall& call, const char* method, std::size_t closed) {
  const auto others = call.node.cluster().other_names();
  if (call.flag("local_only") || others.empty())
    return call.sink->done(json::object{{"closed", closed}});
  json::object args = call.args;
  args["local_only"] = true;
  call.node.cluster().ask_members(
      others, method, args, call.within(call.node.settings().cluster.status_timeout_ms),
      [sink = call.sink, closed](const std::vector<transport::NodeAnswer>& answers) {
        std::uint64_t all = closed;
        for (const auto& one : answers) {
          const auto* count = said_in(one.answer ? &one.answer->result : nullptr, "closed");
          boost::system::error_code ec;
          if (count != nullptr && count->is_number()) all += count->to_number<std::uint64_t>(ec);
        }
        sink->done(json::object{{"closed", all}});
      });
}

void close_connection(AdminCall& call) {
  const std::string pid = call.text("pid");
  const auto closed = close_sessions(
      call,
      [&](broker::Client& s) { return connection_pid(call.node, s) == pid || s.name() == pid; }, 1);
  if (closed > 0) return call.sink->done(json::object{{"closed", closed}});
  close_on_others(call, "close_connection", 0);
}

void close_all_connections(AdminCall& call) {
  const bool global = call.flag("global");
  const auto limit = call.number("limit", 0);
  const auto closed = close_sessions(
      call, [&](broker::Client& s) { return global || s.vhost_name() == call.vhost(); },
      limit <= 0 ? SIZE_MAX : static_cast<std::size_t>(limit));
  // A limit applies only to the node that was asked, because several nodes in parallel could not
  // keep to it.
  if (limit > 0) return call.sink->done(json::object{{"closed", closed}});
  close_on_others(call, "close_all_connections", closed);
}

void close_all_user_connections(AdminCall& call) {
  const auto closed = close_sessions(
      call, [&](broker::Client& s) { return s.user() == call.text("username"); }, SIZE_MAX);
  close_on_others(call, "close_all_user_connections", closed);
}

void purge_queue(AdminCall& call) {
  const std::string name = call.text("name");
  auto queue = call.broker().endpoint(call.vhost(), name);
  if (!queue)
    return call.sink->fail(Errc::not_found,
                           fmt::format("no queue '{}' in vhost '{}'", name, call.vhost()));
  if (const auto allowed = broker::check_unprotected(call.broker(), queue->def()); !allowed)
    return call.sink->fail(allowed.error().code, allowed.error().text);
  const broker::PendingRequest request(broker::RequestKind::purge, call.sink->caller().requester);
  // The call has its own line in the audit log.
  broker::purge_as(call.broker(), {}, *queue, request,
                   [sink = call.sink, broker = &call.broker(),
                    queue](const broker::Asked<std::uint64_t>& removed) {
                     if (removed.error != broker::QueueError::none)
                       return sink->fail(Errc::unavailable, broker->home_down_text(queue->def()));
                     sink->done(json::object{{"purged", removed.value}});
                   });
}

template <bool paused>
void pause_queue(AdminCall& call) {
  const std::string name = call.text("name");
  auto queue = call.broker().endpoint(call.vhost(), name);
  if (!queue)
    return call.sink->fail(Errc::not_found,
                           fmt::format("no queue '{}' in vhost '{}'", name, call.vhost()));
  const bool lasts =
      queue->def().moves() && call.broker().catalogue().has_flag(Feature::paused_queues);
  if (lasts)
    return call.broker().apply(
        metadata::PauseQueue{queue->def().uid, paused},
        [sink = call.sink](const Result<void>& result) {
          result ? sink->done(json::object{})
                 : sink->fail(result.error().code, result.error().text);
        },
        call.sink->caller().requester);
  // The depth request waits for a leader, so its answer proves that the queue is reachable.
  queue->ask_depth([call, queue](const broker::Asked<broker::QueueDepth>& depth) {
    if (depth.error != broker::QueueError::none)
      return call.sink->fail(Errc::unavailable, call.broker().home_down_text(queue->def()));
    queue->set_paused(paused);
    json::object answer;
    if (paused && queue->def().durable && !queue->def().exclusive)
      answer["warnings"] = json::array{
          "the pause ends when the queue's leader or copies change, or its node restarts: the "
          "feature flag "
          "paused_queues or replicated_classic_queues is not enabled"};
    call.sink->done(answer);
  });
}

void delete_queue(AdminCall& call) {
  const std::string name = call.text("name");
  auto queue = call.broker().endpoint(call.vhost(), name);
  if (!queue)
    return call.sink->fail(Errc::not_found,
                           fmt::format("no queue '{}' in vhost '{}'", name, call.vhost()));
  const broker::DeleteIf condition{call.flag("if_unused"), call.flag("if_empty")};
  broker::delete_queue_as(
      call.broker(), call.sink->caller().for_events(), queue, condition,
      [sink = call.sink, &broker = call.broker(), queue](const broker::QueueDeletion& end) {
        const auto& def = queue->def();
        switch (end.refused) {
          case broker::QueueError::none: break;
          case broker::QueueError::not_empty:
            return sink->fail(Errc::conflict, fmt::format("queue '{}' in vhost '{}' is not empty",
                                                          def.name, def.vhost));
          case broker::QueueError::in_use:
            return sink->fail(Errc::conflict, fmt::format("queue '{}' in vhost '{}' is in use",
                                                          def.name, def.vhost));
          default: return sink->fail(Errc::unavailable, broker.home_down_text(def));
        }
        if (!end.result) return sink->fail(end.result.error().code, end.result.error().text);
        sink->done(json::object{{"messages", end.messages}});
      });
}

}  // namespace

void add_list_methods(AdminTable& table) {
  table["list_bindings"] = reading(Needs::app_and_vhost, list_bindings);
  table["list_connections"] = cluster_list(Needs::app, list_connections, concatenate_rows);
  table["list_mqtt_connections"] = cluster_list(
      Needs::app, [](AdminCall& call) { list_connections_of(call, "MQTT"); }, concatenate_rows);
  table["list_web_mqtt_connections"] = cluster_list(
      Needs::app, [](AdminCall& call) { list_connections_of(call, "Web MQTT"); }, concatenate_rows);
  table["list_amqp10_connections"] = cluster_list(
      Needs::app, [](AdminCall& call) { list_connections_of(call, "amqp10"); }, concatenate_rows);
  table["list_stomp_connections"] = cluster_list(
      Needs::app, [](AdminCall& call) { list_connections_of(call, "STOMP"); }, concatenate_rows);
  table["list_stream_connections"] = cluster_list(
      Needs::app, [](AdminCall& call) { list_connections_of(call, "stream"); }, concatenate_rows);
  table["list_web_stomp_connections"] = cluster_list(
      Needs::app, [](AdminCall& call) { list_connections_of(call, "Web STOMP"); },
      concatenate_rows);
  table["list_channels"] = cluster_list(Needs::app, list_channels, concatenate_rows);
  table["list_consumers"] = cluster_list(Needs::app_and_vhost, list_consumers, merge_consumer_rows);
  table["close_connection"] = {Needs::app, close_connection};
  table["close_all_connections"] = {Needs::app, close_all_connections};
  table["close_all_user_connections"] = {Needs::app, close_all_user_connections};
  table["purge_queue"] = {Needs::app_and_vhost, purge_queue};
  table["pause_queue"] = {Needs::app_and_vhost, pause_queue<true>};
  table["resume_queue"] = {Needs::app_and_vhost, pause_queue<false>};
  table["delete_queue"] = {Needs::app_and_vhost, delete_queue};
}

}  // namespace warren::server
