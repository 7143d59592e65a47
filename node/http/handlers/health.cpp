// The health checks, and the aliveness test that older monitoring tools use.

#include <fmt/format.h>

#include <charconv>

#include "base/json_text.h"
#include "base/plumbing/json_reader.h"
#include "base/plumbing/strings.h"
#include "cluster/membership/readiness.h"
#include "node/control/verdict/cluster_checks.h"
#include "node/http/handlers/handlers.h"
#include "node/http/lists/rows.h"
#include "node/http/server/call.h"
#include "node/net/client_ports.h"
#include "node/net/descriptor_limit.h"

namespace warren::http {

namespace json = boost::json;

namespace {

json::array listeners(const CallRef& call) {
  const auto result = call->result("listeners");
  return result.is_object() ? result.as_object().at("listeners").as_array() : json::array{};
}

void failed(const CallRef& call, std::string_view reason, json::object more) {
  Response response;
  response.status = 503;
  more["status"] = "failed";
  more["reason"] = reason;
  append_json(response.body, more);
  call->respond(std::move(response));
}

}  // namespace

void check_failed(const CallRef& call, std::string_view reason) { failed(call, reason, {}); }

void check_passes(const CallRef& call) { call->ok(json::object{{"status", "ok"}}); }

namespace {

void check_alarms_of(const CallRef& call, const std::function<bool(const std::string&)>& counts) {
  server::ClusterFacts facts;
  for (const auto& [node, resource] : call->broker().alarms().list())
    if (counts(node)) facts.alarms.push_back(json::object{{"node", node}, {"resource", resource}});
  if (server::cluster_checks::alarms(facts).empty()) return check_passes(call);
  failed(call, "There are alarms in effect", {{"alarms", std::move(facts.alarms)}});
}

void check_by(const CallRef& call, const char* method) {
  call->attempt(method, {{"name_queues", true}}, [call](const Call::Outcome& came) {
    if (!came.error) return check_passes(call);
    json::array queues;
    for (const auto& row : came.rows) {
      const std::string vhost(text_view_in(row.as_object(), "vhost"));
      const std::string name(text_view_in(row.as_object(), "name"));
      if (!watches(call, vhost)) continue;
      queues.push_back(
          json::object{{"name", name},
                       {"readable_name", fmt::format("queue '{}' in vhost '{}'", name, vhost)},
                       {"virtual_host", vhost},
                       {"type", row.at("type")}});
    }
    failed(call, came.error->text, {{"queues", std::move(queues)}});
  });
}

/// Fails the check if this node lacks the ability. Some checks need no login, so the answer names no node.
bool fails_without(const CallRef& call, membership::Ability ability) {
  const auto& group = *call->app().group();
  const auto reason = group.standings().of(group.self()).why_not(ability);
  if (reason) failed(call, "this node " + std::string(reason_text(*reason)), {});
  return reason.has_value();
}

/// Ends a pause that is over, and fails the check if the client ports do not open again.
bool fails_to_listen(const CallRef& call) {
  call->app().review_pause();
  const bool has_failed = call->app().ports().has_failed();
  if (has_failed) failed(call, "this node cannot open its client ports", {});
  return has_failed;
}

}  // namespace

void check_own_node(const CallRef& call) {
  if (!fails_without(call, membership::Ability::write) && !fails_to_listen(call)) check_alarms(call);
}

void check_alarms(const CallRef& call) {
  check_alarms_of(call, [](const std::string&) { return true; });
}

void check_local_alarms(const CallRef& call) {
  check_alarms_of(call,
                  [&](const std::string& node) { return node == call->node.settings().node_name; });
}

void check_quorum_critical(const CallRef& call) {
  check_by(call, "check_if_node_is_quorum_critical");
}

void check_mirror_sync_critical(const CallRef& call) {
  check_by(call, "check_if_node_is_mirror_sync_critical");
}

void check_alive(const CallRef& call) {
  if (fails_without(call, membership::Ability::write) || fails_to_listen(call)) return;
  if (!call->app().group()->outvoted() && !call->app().ports().paused()) return check_passes(call);
  failed(call, "this node does not reach a majority of the disc nodes", {});
}

void check_in_service(const CallRef& call) {
  if (const auto& site = call->broker().catalogue().cluster().site; site.passive())
    return failed(call, "this cluster is not the primary", {{"role", metadata::site_role_name(site.role)}});
  if (fails_without(call, membership::Ability::stay) || fails_without(call, membership::Ability::write)) return;
  if (fails_to_listen(call)) return;
  call->app().ports().paused() ? check_alive(call) : check_passes(call);
}

void check_ready(const CallRef& call) {
  if (call->broker().catalogue().cluster().site.passive()) return check_in_service(call);
  const auto& group = *call->app().group();
  if (const auto reason = membership::why_not_ready(group.table()))
    return failed(call, "this node " + std::string(reason_text(*reason)), {});
  if (!call->request.flag("ignore_descriptor_limit") &&
      server::is_out_of_descriptors(call->app().ports().sockets().descriptor_max))
    return failed(call, "this node has no file descriptors left for new clients", {});
  if (fails_to_listen(call)) return;
  // A pause for a stall that why_not_ready() tolerates passes, or a load balancer would end the sessions.
  group.outvoted() ? check_alive(call) : check_passes(call);
}

void check_port_listener(const CallRef& call) {
  const std::string text = call->at("port");
  int port = 0;
  const auto [end, ec] = std::from_chars(text.data(), text.data() + text.size(), port);
  if (ec != std::errc{} || end != text.data() + text.size())
    return call->fail(400, "bad_request", "Invalid port");
  json::array ports;
  for (const auto& listener : listeners(call)) {
    if (listener.at("port") == port)
      return call->ok(json::object{{"status", "ok"}, {"port", port}});
    ports.push_back(listener.at("port"));
  }
  failed(call, "No active listener", {{"missing", port}, {"ports", std::move(ports)}});
}

void check_protocol_listener(const CallRef& call) {
  std::string wanted = to_lower(call->at("protocol"));
  if (wanted == "amqp091" || wanted == "amqp0.9.1" || wanted == "amqp10" || wanted == "amqp1.0")
    wanted = "amqp";
  if (wanted == "amqps" || wanted == "mqtts" || wanted == "stomps") wanted.replace(wanted.size() - 1, 1, "/ssl");
  if (wanted == "web-mqtt" || wanted == "web-stomp") wanted.insert(0, "http/");
  json::array protocols;
  for (const auto& listener : listeners(call)) {
    if (listener.at("protocol") == json::string(wanted))
      return call->ok(json::object{{"status", "ok"}, {"protocol", wanted}});
    protocols.push_back(listener.at("protocol"));
  }
  failed(call, "No active listener",
         {{"missing", call->at("protocol")}, {"protocols", std::move(protocols)}});
}

void check_certificates(const CallRef& call) {
  std::int64_t within = 0;
  const std::string text = call->at("within");
  if (std::from_chars(text.data(), text.data() + text.size(), within).ptr !=
          text.data() + text.size() ||
      text.empty())
    return call->fail(400, "bad_request", "Invalid expiration value.");
  call->attempt("check_certificate_expiration", {{"within", within}, {"unit", call->at("unit")}},
                [call](const Call::Outcome& came) {
                  if (!came.error) return check_passes(call);
                  if (came.error->code == Errc::invalid_argument)
                    return call->fail(
                        400, "bad_request",
                        "Time unit not recognised. Supported units: days, weeks, months, years.");
                  failed(call, "Certificates expiring", {{"expired", came.error->text}});
                });
}

void check_connection_limit(const CallRef& call) {
  const std::uint64_t limit = call->broker().options().max_connections,
                      open = call->broker().sessions().size();
  if (limit == 0 || open < limit) return check_passes(call);
  failed(call, "the node has reached its connection limit",
         {{"connections", open}, {"limit", limit}});
}

void check_metadata_has_data(const CallRef& call) {
  if (!call->broker().catalogue().vhosts().empty()) return check_passes(call);
  failed(call, "the metadata store has no virtual host", {});
}

void check_elected_leaders(const CallRef& call) {
  json::object args{{"across_all_vhosts", !call->parameters.contains("vhost")}};
  for (const auto& [name, value] : call->parameters) args[name] = value;
  call->attempt(
      "check_for_quorum_queues_without_an_elected_leader", args, [call](const Call::Outcome& came) {
        if (came.error && came.rows.empty()) return call->fail(*came.error);
        json::array queues;
        for (const auto& row : came.rows) {
          const std::string vhost(text_view_in(row.as_object(), "vhost"));
          if (!call->sees(vhost)) continue;
          queues.push_back(
              json::object{{"name", row.at("name")}, {"virtual_host", vhost}, {"type", "quorum"}});
        }
        if (queues.empty()) return check_passes(call);
        failed(call, "some quorum queues have no leader", {{"queues", std::move(queues)}});
      });
}

void check_cluster_size(const CallRef& call) {
  const auto wanted =
      static_cast<std::size_t>(std::max<std::int64_t>(1, call->node.settings().cluster.size_hint));
  const std::size_t now = std::max<std::size_t>(1, call->broker().catalogue().members().size());
  if (now >= wanted) return check_passes(call);
  failed(call, "the cluster has fewer nodes than it is meant to have",
         {{"nodes", now}, {"target", wanted}});
}

}  // namespace warren::http
