#include "node/http/metrics/metrics.h"

#include <algorithm>
#include <boost/json.hpp>

#include "base/plumbing/json_reader.h"
#include "node/bridges/bridges.h"
#include "node/control/admin.h"
#include "node/control/verdict/verdict.h"
#include "node/http/lists/rows.h"
#include "node/http/metrics/metrics_node.h"
#include "node/http/metrics/metrics_objects.h"
#include "node/http/metrics/metrics_sums.h"
#include "node/http/metrics/metrics_topology.h"
#include "node/http/server/call.h"
#include "node/runtime/compat_level.h"

namespace warren::http {

namespace {

Response text_response() {
  Response response;
  response.content_type = "text/plain; version=0.0.4; charset=utf-8";
  return response;
}

void with_objects(Response& response, server::Node& node, ObjectQuery query) {
  auto objects = std::make_shared<ObjectMetrics>(node, std::move(query));
  response.more = [objects](std::string& out, const auto& wake) {
    return objects->next(out, wake);
  };
}

/// Writes the node-level families as RabbitMQ does, followed by the per-object series.
void detailed(Response& response, server::Node& node, const Request& request) {
  MetricsText text(response.body);
  put_identity(text, node,
               "aggregated");  // distinct names avoid double counting with /metrics
  ObjectQuery query;
  query.prefix = "rabbitmq_detailed_";
  query.families = request.all("family");
  query.vhosts = request.all("vhost");
  query.queue = request.parameter("queue");
  if (query.families.empty()) return;
  // RabbitMQ 4 adds this series to each family of queues.
  if (server::compat_level(node) >= metadata::CompatLevel::v4_2 &&
      (query.wants("queue_coarse_metrics") || query.wants("queue_consumer_count")))
    query.families.emplace_back("queue_info");
  if (query.wants("node_coarse_metrics") || query.wants("node_metrics"))
    put_node(text, node, query.prefix);
  if (query.wants("connection_churn_metrics")) put_churn(text, node, query.prefix);
  if (query.wants("auth_attempt_metrics")) put_logins(text, node, query.prefix);
  const auto& vhosts = node.app()->broker().catalogue().vhosts();
  if (query.wants("vhost_status")) {
    text.family("rabbitmq_cluster_vhost_status", Metric::gauge,
                "1: the virtual host runs on all members");
    for (const auto& [name, vhost] : vhosts)
      if (query.in_vhost(name)) text.series(labels({{"vhost", name}}), 1);
  }
  auto topology = std::make_shared<TopologyMetrics>(node, query);
  auto objects = std::make_shared<ObjectMetrics>(node, std::move(query));
  response.more = [topology, objects, &node, life = node.app()->life()](std::string& out,
                                                                        const auto& wake) {
    if (!life.expired() && node.app() != nullptr && topology->next(out)) return Next::more;
    return objects->next(out, wake);
  };
}

/// Shovels run on one member, so the others report none.
void put_shovel_states(MetricsText& text, server::Node& node) {
  const auto rows = Call(node, {}, nullptr).rows("list_shovels", {{"local_only", true}});
  text.family("warren_shovels_by_state", Metric::gauge, "Shovels that this node is to run");
  for (const char* state : {"starting", "running", "blocked", "terminated"}) {
    const auto count = std::ranges::count_if(rows, [state](const auto& row) {
      return text_view_in(row.get_object(), "state") == state;
    });
    text.series(labels({{"state", state}}), static_cast<double>(count));
  }
  for (const std::string type : {"dynamic", "static"}) {
    const auto count = std::ranges::count_if(
        rows, [&type](const auto& row) { return text_view_in(row.get_object(), "type") == type; });
    text.one("rabbitmq_shovel_" + type, Metric::gauge, "Shovels of this type on this node",
             static_cast<double>(count));
  }
}

void put_federation_links(MetricsText& text, server::Node& node) {
  using State = server::FederationState;
  const auto& counts = node.app()->bridges().federation().counts();
  text.family("rabbitmq_federation_links", Metric::gauge, "Federation links on this node");
  for (const State state : {State::starting, State::running, State::error})
    text.series(labels({{"status", server::federation_state_name(state)}}),
                static_cast<double>(counts[static_cast<std::size_t>(state)]));
}

void memory_breakdown(server::Node& node, const std::function<void(Response)>& answer) {
  auto call = std::make_shared<Call>(node, Request{}, answer);
  call->ask(node.settings().node_name, "memory_breakdown",
            [call](const Result<boost::json::value>& got) {
              Response response = text_response();
              MetricsText text(response.body);
              put_identity(text, call->node, "memory-breakdown");
              for (const auto& [name, bytes] : object_in(got ? &*got : nullptr, "memory"))
                if (bytes.is_number())
                  text.one("rabbitmq_memory_" + std::string(name) + "_bytes", Metric::gauge,
                           "Memory used by this part", bytes.to_number<double>());
              call->respond(std::move(response));
            });
}

void put_conditions(MetricsText& text, server::Node& node, const boost::json::array& problems) {
  std::vector<std::string_view> kinds{server::kNotExamined};
  for (const server::Condition& row : server::conditions())
    if (row.is_surveyed()) kinds.push_back(row.name);
  const std::string& cluster = node.app()->broker().options().cluster_name;
  text.family("warren_conditions", Metric::gauge, "Cases of each condition in the whole cluster");
  for (const std::string_view kind : kinds)
    text.series(labels({{"rabbitmq_cluster", cluster}, {"kind", kind}}),
                static_cast<double>(server::count_of_problem(problems, kind)));
}

/// The survey waits for the other members, so it has a path of its own.
void answer_with_conditions(server::Node& node, const std::function<void(Response)>& answer) {
  auto call = std::make_shared<Call>(node, Request{}, answer);
  call->gather({"list_problems", {{"with_rates", true}}},
               [call](const boost::json::array& problems) {
                 Response response = text_response();
                 MetricsText text(response.body);
                 put_conditions(text, call->node, problems);
                 call->respond(std::move(response));
               });
}

}  // namespace

void handle_metrics(server::Node& node, const Request& request,
                    const std::function<void(Response)>& answer) {
  Request root;
  (void)parse_target(node.settings().http.metrics_path, root);
  const auto& path = request.path;
  const bool below = path.size() >= root.path.size() &&
                     std::equal(root.path.begin(), root.path.end(), path.begin());
  if (request.method != "GET") return answer(error_response(405, "method_not_allowed", "only GET"));
  if (!below || path.size() > root.path.size() + 1)
    return answer(error_response(404, "Object Not Found", "Not Found"));
  if (node.app() == nullptr)
    return answer(error_response(503, "unavailable", "the broker on this node is stopped"));
  const std::string which = path.size() > root.path.size()            ? path.back()
                            : node.settings().http.metrics_per_object ? "per-object"
                                                                      : "";
  Response response = text_response();
  MetricsText text(response.body);
  if (which.empty()) {
    put_identity(text, node, "aggregated");
    put_all_sums(text, node);
    put_object_sums(text, node);
    put_shovel_states(text, node);
    put_federation_links(text, node);
  } else if (which == "per-object") {
    put_identity(text, node, "per-object");
    put_common(text, node);
    put_shovel_states(text, node);
    put_federation_links(text, node);
    with_objects(response, node, {});
  } else if (which == "detailed") {
    detailed(response, node, request);
  } else if (which == "conditions") {
    return answer_with_conditions(node, answer);
  } else if (which == "memory-breakdown") {
    return memory_breakdown(node, answer);
  } else {
    return answer(error_response(404, "Object Not Found", "Not Found"));
  }
  answer(std::move(response));
}

}  // namespace warren::http
