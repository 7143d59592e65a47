// Lists bindings, closes connections, and purges, pauses and deletes queues.

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <map>

#include "base/error_cause.h"
#include "base/plumbing/json_reader.h"
#include "cluster/metadata/hash_exchange.h"
#include "cluster/metadata/walk.h"
#include "node/broker/attribution.h"
#include "node/broker/client.h"
#include "node/broker/deletion/unseen_copies.h"
#include "node/broker/oversight/queue_protection.h"
#include "node/broker/turn/client_turns.h"
#include "node/control/admin.h"
#include "node/control/admin_values.h"
#include "node/control/clients/client_lists.h"
#include "node/control/listings/row_mergers.h"

namespace warren::server {

namespace json = boost::json;

namespace {

void list_bindings(AdminCall& call) {
  const auto row = [](const AdminCall& call, const std::string& source,
                      const std::string& destination, bool to_queue, const std::string& key,
                      json::array arguments, std::uint64_t rank = 0) {
    call.sink->row({{"source_name", source},
                    {"source_kind", "exchange"},
                    {"destination_name", destination},
                    {"destination_kind", to_queue ? "queue" : "exchange"},
                    {"routing_key", key},
                    {"arguments", std::move(arguments)},
                    {metadata::kRankField, rank},
                    {"vhost", call.vhost()}});
  };
  call.in_slices("list_bindings", [row, implicit = true, queues = metadata::Walk<std::string>(),
                                   bindings = metadata::Walk<metadata::BindingKey>()](
                                      const AdminCall& call) mutable {
    const auto* vhost = call.broker().catalogue().find_vhost(call.vhost());
    if (vhost == nullptr) return false;
    if (implicit) {
      implicit = queues.some(vhost->queues, 1, [&](const auto& name, const auto& def) {
        if (!is_deleted(call.broker().catalogue(), def)) row(call, "", name, true, name, {});
      });
      return true;
    }
    return bindings.some(vhost->bindings, 1, [&](const auto&, const auto& def) {
      if (is_deleted(call.broker().catalogue(), def)) return;
      row(call, def.source, def.destination, def.to_queue, def.routing_key,
          table_json(def.arguments), def.rank);
    });
  });
}

using Clients = std::map<std::uint64_t, broker::Client*>;
using ChoosesClient = std::function<bool(const AdminCall&, const broker::Client&)>;

/// Closes up to `limit` chosen clients in slices, and then passes their number to `then`. Their
/// deliveries stop at once, so that a returned message does not go from one of them to the next.
void close_sessions(const AdminCall& asked, const Clients& candidates, const ChoosesClient& chosen,
                    std::size_t limit, std::function<void(AdminCall&, std::size_t)> then) {
  broker::ClientTable& clients = asked.broker().clients();
  std::vector<std::uint64_t> doomed;
  for (const auto& [id, client] : candidates)
    if (doomed.size() < limit && chosen(asked, *client)) doomed.push_back(id);
  const std::string reason = asked.text("reason");
  for (const std::uint64_t id : doomed)
    if (broker::Client* client = clients.find(id))
      clients.turns().close_soon(*client, broker::CloseReason::by_operator, reason);
  asked.node.loop().background_tasks().add(
      "close_connections", [call = asked, doomed = std::move(doomed), then = std::move(then),
                            closed = std::size_t{0}]() mutable {
        if (!call.goes_on()) return false;
        if (closed == doomed.size()) {
          then(call, closed);
          return false;
        }
        const broker::Client* next = call.broker().clients().find(doomed[closed]);
        if (next == nullptr || (!next->is_leaving && next->releases.empty())) ++closed;
        return true;
      });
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
        for (const auto& one : answers)
          if (one.answer) all += number_in(one.answer->result, "closed");
        sink->done(json::object{{"closed", all}});
      });
}

/// The clients that a pid or a name can mean. A pid ends with ".NUMBER.0>".
Clients clients_behind(const broker::ClientTable& clients, std::string_view pid) {
  Clients found = clients.named(pid);
  const std::string_view head = pid.substr(0, pid.rfind('.'));
  const std::string_view digits = head.substr(head.rfind('.') + 1);
  std::uint64_t number = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), number);
  if (broker::Client* client = clients.find(number / 8)) found.emplace(client->id(), client);
  return found;
}

void close_connection(AdminCall& asked) {
  const auto chosen = [pid = asked.text("pid")](const AdminCall& call,
                                                const broker::Client& client) {
    return connection_pid(call.node, client) == pid || client.name() == pid;
  };
  const Clients candidates = clients_behind(asked.broker().clients(), asked.text("pid"));
  close_sessions(asked, candidates, chosen, 1, [](AdminCall& call, std::size_t closed) {
    if (closed > 0) return call.sink->done(json::object{{"closed", closed}});
    close_on_others(call, "close_connection", 0);
  });
}

void close_all_connections(AdminCall& asked) {
  const auto chosen = [](const AdminCall& call, const broker::Client& client) {
    return call.flag("global") || client.vhost_name() == call.vhost();
  };
  const auto limit = asked.number("limit", 0);
  close_sessions(asked, asked.broker().sessions(), chosen,
                 limit <= 0 ? SIZE_MAX : static_cast<std::size_t>(limit),
                 [limit](AdminCall& call, std::size_t closed) {
                   // A limit applies only to the node that was asked, because several nodes in
                   // parallel could not keep to it.
                   if (limit > 0) return call.sink->done(json::object{{"closed", closed}});
                   close_on_others(call, "close_all_connections", closed);
                 });
}

void close_all_user_connections(AdminCall& asked) {
  const auto chosen = [](const AdminCall& call, const broker::Client& client) {
    return client.user() == call.text("username");
  };
  close_sessions(asked, asked.broker().sessions(), chosen, SIZE_MAX,
                 [](AdminCall& call, std::size_t closed) {
                   close_on_others(call, "close_all_user_connections", closed);
                 });
}

void purge_queue(AdminCall& call) {
  const std::string name = call.text("name");
  auto queue = call.broker().endpoint(call.vhost(), name);
  if (!queue)
    return call.sink->fail(Errc::not_found,
                           fmt::format("no queue '{}' in vhost '{}'", name, call.vhost()));
  if (const auto allowed = broker::check_unprotected(call.broker(), queue->def()); !allowed)
    return call.sink->fail(allowed.error());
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
  if (queue->def().moves())
    return call.broker().apply(
        metadata::PauseQueue{queue->def().uid, paused},
        [sink = call.sink](const Result<void>& result) {
          result ? sink->done(json::object{}) : sink->fail(result.error());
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
          "the pause ends when the queue's node restarts, because the queue still has the storage "
          "format of a release without replicated classic queues"};
    call.sink->done(answer);
  });
}

json::object deletion_result(const broker::Figure& messages) {
  json::object result;
  put_figure(result, "messages", messages);
  return result;
}

void delete_queue(AdminCall& call) {
  const std::string name = call.text("name");
  auto queue = call.broker().endpoint(call.vhost(), name);
  if (!queue)
    return call.sink->fail(Errc::not_found,
                           fmt::format("no queue '{}' in vhost '{}'", name, call.vhost()));
  const broker::DeleteIf condition{call.flag("if_unused"), call.flag("if_empty")};
  const broker::QueueDebts& debts = call.broker().queue_deleter().debts();
  if (const auto* def = call.broker().catalogue().find_queue(call.vhost(), name);
      call.flag("force") && !condition.any() && broker::has_unseen_copies(call.broker(), *def))
    return broker::force_deletions(call.broker(), call.sink->caller().for_events(),
                                   {debts.deletion_of(*def, debts.may_remain(*def))},
                                   [sink = call.sink](const Result<void>& result) {
                                     if (!result) return sink->fail(result.error());
                                     sink->done(deletion_result(broker::Figure::unknown()));
                                   });
  broker::delete_queue_as(
      call.broker(), call.sink->caller().for_events(), queue, condition,
      [sink = call.sink, &broker = call.broker(), queue](const broker::QueueDeletion& end) {
        const auto& def = queue->def();
        switch (end.refused) {
          case broker::QueueError::none: break;
          case broker::QueueError::not_empty:
            return sink->fail(
                Errc::conflict,
                fmt::format("queue '{}' in vhost '{}' is not empty", def.name, def.vhost),
                Cause::not_empty);
          case broker::QueueError::in_use:
            return sink->fail(
                Errc::conflict,
                fmt::format("queue '{}' in vhost '{}' is in use", def.name, def.vhost),
                Cause::in_use);
          default: return sink->fail(Errc::unavailable, broker.home_down_text(def));
        }
        if (!end.result) return sink->fail(end.result.error());
        sink->done(deletion_result(end.messages));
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
