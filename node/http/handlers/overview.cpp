// The routes for the overview and the nodes.

#include "base/plumbing/json_reader.h"
#include "base/release.h"
#include "node/broker/publish_holds.h"
#include "node/control/admin_values.h"

#include "node/http/handlers/cluster_sums.h"
#include "node/http/handlers/handlers.h"
#include "node/http/lists/rows.h"
#include "node/http/server/call.h"
#include <algorithm>
#include <array>
#include <boost/json/value_from.hpp>

namespace warren::http {

namespace json = boost::json;

namespace {

json::array listener_rows(const json::array& listeners) {
  json::array out;
  for (const auto& value : listeners)
    if (const auto* row = value.if_object())
      out.push_back(json::object{{"node", text_view_in(*row, "node")},
                                 {"protocol", text_view_in(*row, "protocol")},
                                 {"ip_address", text_view_in(*row, "interface")},
                                 {"port", number_in(*row, "port")},
                                 {"socket_opts", json::object{}}});
  return out;
}

/// Null: there is no such node.
const json::object* row_of(const json::array& nodes, std::string_view name) {
  for (const auto& node : nodes)
    if (const auto* row = node.if_object(); row != nullptr && text_view_in(*row, "name") == name)
      return row;
  return nullptr;
}

/// The exchange types of the node that was asked.
json::value exchange_types(const CallRef& call, const json::array& nodes) {
  const auto* row = row_of(nodes, call->node.settings().node_name);
  const auto* types = row == nullptr ? nullptr : row->if_contains("exchange_types");
  return types == nullptr ? json::array{} : *types;
}

/// The sample retention in seconds, by kind. Pages build their range menus from it.
json::object retention(std::string_view rates_mode) {
  if (rates_mode == "none") return {};
  return {{"global", json::array{600, 3600, 28800, 86400}},
          {"basic", json::array{600, 3600}},
          {"detailed", json::array{600}}};
}

/// The held queues that the user may see. Connections are named only to a user who may list them.
json::array held_queue_rows(const CallRef& call) {
  constexpr std::size_t kRowsMax = 100;
  auto all = call->broker().alarms().holds().list();
  // clang 14 cannot compile the result type of std::ranges::stable_partition.
  std::stable_partition(all.begin(), all.end(), [](const auto& held) { return held.publishers.count != 0; });
  json::array rows;
  for (const auto& held : all) {
    if (rows.size() == kRowsMax) break;
    if (!watches(call, held.queue->vhost)) continue;
    json::array named;
    for (const broker::HeldPublisher& publisher : held.publishers.named)
      if (call->has_tag(Tag::monitoring))
        named.push_back(json::object{{"user", publisher.user}, {"connection", publisher.connection}});
    rows.push_back(json::object{{"vhost", held.queue->vhost},
                                {"name", held.queue->name},
                                {"delayed_exchange", held.queue->delays},
                                {"cause", broker::hold_cause_name(held.hold.cause)},
                                {"node", broker::hold_node_name(call->broker(), held.hold)},
                                {"reason", broker::hold_reason(call->broker(), *held.queue, held.hold)},
                                {"publisher_count", held.publishers.count},
                                {"publishers", std::move(named)}});
  }
  return rows;
}

/// Node figures come from the nodes' rows. Queues and exchanges are counted in the catalogue, which
/// includes those on nodes that are down.
json::object overview_json(const CallRef& call, const NodeSums& sums, const VhostTotals& all,
                           json::value types) {
  auto& broker = call->broker();
  const auto& settings = call->node.settings();
  std::uint64_t exchanges = 0, queues = 0;
  for (const auto& [name, vhost] : broker.catalogue().vhosts()) {
    if (!watches(call, name)) continue;
    exchanges += vhost.exchanges.size();
    queues += count_queues(broker.catalogue(), vhost);
  }
  const bool monitors = call->has_tag(Tag::monitoring);
  return {{"management_version", rabbitmq_version(broker.catalogue().cluster().level)},
          {"rates_mode", settings.http.rates_mode},
          {"sample_retention_policies", retention(settings.http.rates_mode)},
          {"exchange_types", std::move(types)},
          {"product_name", "Warren"},
          {"product_version", release().version},
          {"rabbitmq_version", rabbitmq_version(broker.catalogue().cluster().level)},
          {"cluster_name", broker.options().cluster_name},
          {"cluster_tags", json::value_from(settings.cluster.cluster_tags)},
          {"node_tags", json::value_from(settings.cluster.node_tags)},
          {"erlang_version", "C++20"},
          {"erlang_full_version", "C++20"},
          {"disable_stats", settings.http.disable_stats},
          {"default_queue_type", broker.options().default_queue_type},
          {"is_op_policy_updating_enabled", true},
          {"enable_queue_totals", false},
          {"message_stats", all.message_stats},
          {"churn_rates", sums.churn_rates},
          {"queue_totals", all.lengths},
          {"object_totals", json::object{{"channels", all.channels},
                                         {"connections", all.connections},
                                         {"consumers", all.consumers},
                                         {"exchanges", exchanges},
                                         {"queues", queues}}},
          {"held_queues", held_queue_rows(call)},
          {"release_series_support_status", "supported"},
          {"statistics_db_event_queue", 0},
          {"node", settings.node_name},
          {"listeners", monitors ? listener_rows(sums.listeners) : json::array{}},
          {"contexts", monitors ? sums.contexts : json::array{}}};
}

bool is_member(const CallRef& call, const std::string& name) {
  const auto members = call->node.cluster().members();
  return name == call->node.settings().node_name ||
         std::any_of(members.begin(), members.end(),
                     [&](const auto& member) { return member.name == name; });
}

}  // namespace

void overview(const CallRef& call) {
  ClusterSums::gather(
      call, {{"for", "overview"}}, [call](std::string_view vhost) { return watches(call, vhost); },
      [call](const auto& cluster) {
        const ClusterSums::Totals all = cluster->all();
        json::object answer =
            overview_json(call, cluster->sums(), all, exchange_types(call, cluster->nodes()));
        cluster->explain_gaps(answer, all);
        call->ok(std::move(answer));
      });
}

void list_nodes(const CallRef& call) {
  call->gather({"list_nodes", call->with_rates({{"for", "nodes"}})},
               [call](json::array rows) { call->list(nodes_json(std::move(rows))); });
}

void fault_tolerance(const CallRef& call) {
  call->attempt("cluster_status", {}, [call](const Call::Outcome& came) {
    if (came.error) return call->fail(*came.error);
    const auto* can_lose = came.result.as_object().if_contains("can_lose");
    if (can_lose == nullptr)
      return call->fail(503, "unavailable", "the broker on this node is stopping");
    json::object answer = can_lose->as_object();
    if (const auto* recovery = came.result.as_object().if_contains("recovery"))
      answer["recovery"] = *recovery;
    call->ok(std::move(answer));
  });
}

/// The health check of old monitoring tools, which often reach a node through a load balancer.
void check_node(const CallRef& call) {
  call->gather({"list_nodes", {{"for", "nodes"}}}, [call](const json::array& rows) {
    const auto* row = row_of(rows, call->at("node"));
    if (row == nullptr) return call->not_found();
    const auto* running = row->if_contains("running");
    if (const auto* standing = row->if_contains("standing"); standing != nullptr && *standing == "hung_disc")
      return check_failed(call, "the node " + call->at("node") + " has a disc that hangs");
    if (running != nullptr && *running == json::value(true)) return check_alarms(call);
    check_failed(call, "the node " + call->at("node") + " does not run");
  });
}

namespace {

/// Clients with typed answers, such as RabbitMQ 4's rabbitmqadmin, reject an answer that lacks one
/// of these parts.
constexpr std::array kMemoryParts{"connection_readers",
                                  "connection_writers",
                                  "connection_channels",
                                  "connection_other",
                                  "queue_procs",
                                  "queue_slave_procs",
                                  "quorum_queue_procs",
                                  "quorum_queue_dlx_procs",
                                  "stream_queue_procs",
                                  "stream_queue_replica_reader_procs",
                                  "stream_queue_coordinator_procs",
                                  "plugins",
                                  "metadata_store",
                                  "other_proc",
                                  "metrics",
                                  "mgmt_db",
                                  "mnesia",
                                  "quorum_ets",
                                  "metadata_store_ets",
                                  "other_ets",
                                  "binary",
                                  "msg_index",
                                  "code",
                                  "atom",
                                  "other_system",
                                  "allocated_unused",
                                  "reserved_unallocated"};

/// `then` gets the parts of the memory of the path's node, or "not_available", and the node's report.
void with_memory(const CallRef& call, std::function<void(json::value, const json::object&)> then) {
  call->ask(call->at("node"), "memory_breakdown",
            [then = std::move(then)](const Result<json::value>& answer) {
              const auto* parts = answer ? answer->if_object() : nullptr;
              const auto* memory = parts == nullptr ? nullptr : parts->if_contains("memory");
              if (memory == nullptr || !memory->is_object()) return then("not_available", {});
              json::object out = memory->get_object();
              for (const char* part : kMemoryParts) out.emplace(part, 0);
              out["strategy"] = "rss";
              const std::uint64_t total = number_in(*parts, "total");
              out["total"] = json::object{{"rss", total}, {"allocated", total}, {"erlang", total}};
              then(std::move(out), *parts);
            });
}

/// Parts as percentages, rounded up.
json::value relative(const json::value& memory) {
  const auto* parts = memory.if_object();
  if (parts == nullptr) return memory;
  const std::uint64_t total =
      std::max<std::uint64_t>(1, number_in(parts->at("total").as_object(), "rss"));
  json::object out{{"total", 100}};
  for (const auto& [name, bytes] : *parts)
    if (bytes.is_number()) out[name] = (100 * number_in(*parts, name) + total - 1) / total;
  return out;
}

}  // namespace

void node_memory(const CallRef& call) {
  if (!is_member(call, call->at("node"))) return call->not_found();
  with_memory(call, [call](json::value memory, json::object report) {
    report["memory"] = std::move(memory);
    report.erase("total");
    call->ok(std::move(report));
  });
}

void node_memory_relative(const CallRef& call) {
  if (!is_member(call, call->at("node"))) return call->not_found();
  with_memory(call, [call](const json::value& memory, const json::object&) {
    call->ok(json::object{{"memory", relative(memory)}});
  });
}

void get_node(const CallRef& call) {
  call->gather({"list_nodes", call->with_rates({{"for", "nodes"}})}, [call](json::array rows) {
    const json::array nodes = nodes_json(std::move(rows));
    const auto* row = row_of(nodes, call->at("node"));
    if (row == nullptr) return call->not_found();
    if (!call->request.flag("memory")) return call->ok(*row);
    with_memory(call, [call, row = *row](json::value memory, const json::object&) mutable {
      row["memory"] = std::move(memory);
      call->ok(std::move(row));
    });
  });
}

void get_cluster_name(const CallRef& call) {
  call->ok(json::object{{"name", call->broker().options().cluster_name}});
}

void put_cluster_name(const CallRef& call) {
  json::object body;
  if (!call->read_body(body)) return;
  const auto* name = body.if_contains("name");
  if (name == nullptr || !name->is_string())
    return call->fail(400, "bad_request", "name is missing");
  call->run("set_cluster_name", {{"name", *name}}, [call] { call->no_content(); });
}

void whoami(const CallRef& call) {
  call->ok(json::object{{"name", call->user.name},
                        {"tags", server::strings_json(call->tags)},
                        {"is_internal_user", !call->user.external}});
}

void no_extensions(const CallRef& call) { call->list(json::array{}); }

void list_feature_flags(const CallRef& call) {
  call->gather({"list_feature_flags", {}},
               [call](json::array rows) { call->list(std::move(rows)); });
}

void enable_feature_flag(const CallRef& call) {
  call->run("enable_feature_flag", {{"name", call->at("name")}}, [call] { call->no_content(); });
}

namespace {

void at_node(const CallRef& call, const char* method) {
  if (!is_member(call, call->at("node"))) return call->not_found();
  call->ask_rows(call->at("node"), method, {}, [call](const Result<json::array>& done) {
    done ? call->no_content() : call->fail(done.error());
  });
}

}  // namespace

void drain_node(const CallRef& call) { at_node(call, "drain"); }
void revive_node(const CallRef& call) { at_node(call, "revive"); }

/// The last lines of a node's log.
void node_log(const CallRef& call) {
  if (!is_member(call, call->at("node"))) return call->not_found();
  call->ask(call->at("node"), "log_tail", [call](const Result<json::value>& answer) {
    if (!answer) return call->fail(answer.error());
    const auto* lines = answer->if_object();
    call->ok(lines == nullptr ? json::object{{"lines", json::array{}}} : *lines);
  });
}

/// Forgets rates and samples, of one node or of all that answer.
void reset_samples(const CallRef& call) {
  const std::string one = call->at("node");
  if (!one.empty() && !is_member(call, one)) return call->not_found();
  auto nodes = one.empty() ? call->node.cluster().other_names() : std::vector<std::string>{one};
  if (one.empty()) nodes.push_back(call->node.settings().node_name);
  const auto left = std::make_shared<std::size_t>(nodes.size());
  for (const auto& node : nodes)
    call->ask_rows(node, "reset_samples", {}, [call, left](const Result<json::array>& done) {
      if (!done && done.error().code != Errc::unavailable) return call->fail(done.error());
      if (--*left == 0) call->no_content();
    });
}

}  // namespace warren::http
