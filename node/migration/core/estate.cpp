#include "node/migration/core/estate.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "node/broker/definitions/json_values.h"
#include "node/migration/core/retry_cycles.h"

namespace warren::migration {

namespace {

// The queues are read after the definitions, so that the type of each defined queue is known.
enum Page : std::uint8_t {
  kOverview,
  kDefinitions,
  kNodes,
  kQueues,
  kExchanges,
  kConnections,
  kConsumers,
  kShovels
};
constexpr std::array kPagePaths{
    "overview",
    "definitions",
    "nodes?columns=name,running,enabled_plugins",
    "queues?columns=vhost,name,type,node,exclusive,auto_delete,arguments,effective_policy_"
    "definition,policy,operator_policy,"
    "messages,message_bytes,messages_dlx,message_stats.get,message_stats.get_no_ack,message_stats."
    "get_empty",
    "exchanges?columns=vhost,name,type,policy,operator_policy,messages_delayed",
    "connections?columns=name,type,user,vhost,protocol,client_properties.connection_name,client_"
    "properties.client_id",
    "consumers?columns=queue,exclusive,activity_status,channel_details.connection_name",
    "shovels"};

ObjectName name_in(const json::object& row) {
  return {text_in(row, "vhost"), text_in(row, "name")};
}

ReportedPolicies reported_policies_in(const json::object& row) {
  return {text_in(row, "policy"), text_in(row, "operator_policy")};
}

template <class Visit>
void each_row(const json::value& list, Visit visit) {
  if (list.is_array())
    for (const json::value& row : list.get_array()) visit(object_of(row));
}

OldQueue queue_in(const json::object& row, ExportedPolicies& policies) {
  OldQueue queue;
  queue.type = text_in(row, "type");
  queue.node = text_in(row, "node");
  queue.kind = queue_kind(text_in(row, "name"), queue.type, flag_in(row, "exclusive"));
  queue.auto_delete = flag_in(row, "auto_delete");
  queue.exclusive = flag_in(row, "exclusive");
  queue.of_session = text_in(row, "name").starts_with("mqtt-subscription-") && !queue.auto_delete &&
                     !flag_in(row, "exclusive");
  queue.arguments = object_in(row, "arguments");
  queue.has_single_active_consumer = flag_in(queue.arguments, "x-single-active-consumer");
  queue.policy = object_in(row, "effective_policy_definition");
  queue.reported_policies = reported_policies_in(row);
  queue.limits = queue.reported_limits = policies.limits(row);
  if (row.contains("effective_policy_definition"))
    queue.reported_limits = policies.limits(row, queue.policy);
  queue.messages = number_in(row, "messages");
  queue.bytes = number_in(row, "message_bytes");
  queue.dead_letters = number_in(row, "messages_dlx");
  for (const char* key : {"get", "get_no_ack", "get_empty"})
    queue.gets += number_in(object_in(row, "message_stats"), key);
  return queue;
}

void read_definitions(Estate& estate, const std::string& user) {
  for (const json::value& row : array_in(estate.definitions, "global_parameters"))
    if (text_in(object_of(row), "name") == "internal_cluster_id")
      estate.cluster_id = text_in(object_of(row), "value");
  for (const json::value& row : array_in(estate.definitions, "vhosts"))
    estate.vhosts.insert(text_in(object_of(row), "name"));
  std::set<std::string> closed = estate.vhosts;
  for (const json::value& item : array_in(estate.definitions, "permissions")) {
    const json::object& row = object_of(item);
    if (text_in(row, "user") == user && text_in(row, "configure") == ".*" &&
        text_in(row, "write") == ".*" && text_in(row, "read") == ".*")
      closed.erase(text_in(row, "vhost"));
  }
  estate.closed_vhosts.assign(closed.begin(), closed.end());
}

void read_clients(Estate& estate, const json::value& connections, const json::value& consumers) {
  std::set<std::string> shovels, names;
  for (const json::value& row : array_in(estate.definitions, "parameters"))
    if (text_in(object_of(row), "component") == "shovel")
      shovels.insert("Shovel " + text_in(object_of(row), "name"));
  each_row(connections, [&](const json::object& row) {
    const json::object& properties = object_in(row, "client_properties");
    OldClient client{text_in(row, "name"), text_in(properties, "connection_name"),
                     text_in(row, "user"), text_in(row, "vhost"), text_in(row, "protocol")};
    if (client.label.empty()) client.label = text_in(properties, "client_id");
    if (client.label.starts_with(kOwnPrefix) || client.user.starts_with(kOwnPrefix) ||
        client.protocol.starts_with("Direct") || shovels.contains(client.label))
      return;
    names.insert(client.connection);
    estate.clients.push_back(std::move(client));
  });
  each_row(consumers, [&](const json::object& row) {
    const auto queue = estate.queues.find(name_in(object_in(row, "queue")));
    std::string connection = text_in(object_in(row, "channel_details"), "connection_name");
    if (queue == estate.queues.end()) return;
    queue->second.has_exclusive_consumer |= flag_in(row, "exclusive");
    queue->second.has_single_active_consumer |= text_in(row, "activity_status") == "single_active";
    if (names.contains(connection)) queue->second.consumers.push_back(std::move(connection));
  });
}

void read_connection_limits(Estate& estate) {
  for (const json::value& item : array_in(estate.definitions, "parameters")) {
    const json::object& row = object_of(item);
    if (text_in(row, "component") != "vhost-limits" || !row.contains("value")) continue;
    const json::object limits =
        broker::object_of_pairs(row.at("value")).value_or(object_in(row, "value"));
    if (const json::value* limit = limits.if_contains("max-connections");
        limit != nullptr && limit->is_int64() && limit->get_int64() >= 0)
      estate.free_connections[text_in(row, "vhost")] = limit->get_int64();
  }
  for (const OldClient& client : estate.clients)
    if (const auto room = estate.free_connections.find(client.vhost);
        room != estate.free_connections.end())
      --room->second;
}

Result<EstateRef> estate_of(const std::vector<std::string>& texts, const std::string& user,
                            const Scope& scope, Millis asked_at) {
  std::vector<json::value> pages;
  for (const std::string& text : texts) {
    auto page = broker::parse_json(text);
    if (!page || !(pages.size() <= kDefinitions ? page->is_object() : page->is_array()))
      return make_error(Errc::invalid_argument, "the address is not that of RabbitMQ's HTTP API");
    scope.filter(*page);
    pages.push_back(std::move(*page));
  }
  const auto estate = std::make_shared<Estate>();
  estate->asked_at = asked_at;
  estate->scope = scope;
  estate->overview = std::move(pages[kOverview].get_object());
  estate->definitions = std::move(pages[kDefinitions].get_object());
  estate->version = text_in(estate->overview, "rabbitmq_version");
  estate->cluster_name = text_in(estate->overview, "cluster_name");
  read_definitions(*estate, user);
  each_row(pages[kNodes], [&](const json::object& row) {
    if (row.contains("running") && !flag_in(row, "running"))
      estate->stopped_nodes.push_back(text_in(row, "name"));
    for (std::string& plugin : texts_in(row, "enabled_plugins"))
      estate->plugins.insert(std::move(plugin));
  });
  ExportedPolicies policies(ExportedPolicies::Broker::rabbitmq, estate->definitions);
  each_row(pages[kQueues], [&](const json::object& row) {
    estate->queues[name_in(row)] = queue_in(row, policies);
  });
  each_row(pages[kExchanges], [&](const json::object& row) {
    estate->exchanges[name_in(row)] = reported_policies_in(row);
    if (text_in(row, "type") == "x-delayed-message")
      estate->delayed[name_in(row)] = number_in(row, "messages_delayed");
  });
  each_row(pages[kShovels], [&](const json::object& row) {
    if (text_in(row, "type") == "static") estate->static_shovels.push_back(text_in(row, "name"));
  });
  read_clients(*estate, pages[kConnections], pages[kConsumers]);
  read_connection_limits(*estate);
  mark_retry_queues(*estate);
  return EstateRef(estate);
}

/// Keeps itself alive until its last request is answered.
struct Survey : std::enable_shared_from_this<Survey> {
  Env* env{nullptr};
  OldBroker* old{nullptr};
  std::string user;
  Scope scope;
  Millis asked_at{0};
  std::function<void(Result<EstateRef>)> done;
  std::vector<std::string> texts;

  void go_on() {
    if (texts.size() == kPagePaths.size())
      return compute(
          *env,
          [pages = std::move(texts), login = user, vhosts = scope, at = asked_at] {
            return estate_of(pages, login, vhosts, at);
          },
          std::move(done));
    old->send({HttpMethod::get, kPagePaths[texts.size()]},
              [self = shared_from_this()](Result<std::string> text) {
                // The last lists need statistics or a plugin.
                if (!text && (self->texts.size() < kConsumers)) return self->done(text.error());
                self->texts.push_back(text ? std::move(*text) : "[]");
                self->go_on();
              });
  }
};

}  // namespace

std::string describe(std::string_view kind, const ObjectName& object) {
  return fmt::format("{} '{}' in vhost '{}'", kind, object.name, object.vhost);
}

std::string describe(const OldClient& client) {
  return fmt::format("the connection {}{} of user '{}'", client.connection,
                     client.label.empty() ? "" : " (" + client.label + ")", client.user);
}

QueueKind queue_kind(std::string_view name, std::string_view type, bool exclusive) {
  if (name.starts_with(kOwnPrefix) || name.starts_with("mqtt-subscription-warren.migration."))
    return QueueKind::own;
  if (name.starts_with("mqtt-subscription-") || name.starts_with("mqtt-will-"))
    return QueueKind::mqtt;
  if (exclusive) return QueueKind::exclusive;
  return type == "stream" ? QueueKind::stream : QueueKind::ordinary;
}

QueueKind queue_kind(const metadata::QueueDef& queue) {
  return queue_kind(queue.name, metadata::queue_type_name(queue.type), queue.exclusive);
}

const json::value* OldQueue::setting(const std::string& key) const {
  const json::value* argument = arguments.if_contains("x-" + key);
  return argument != nullptr ? argument : policy.if_contains(key);
}

bool Estate::is_unreachable(const ObjectName& queue) const {
  const auto found = stopped_nodes.empty() ? queues.end() : queues.find(queue);
  return found != queues.end() && found->second.type == "classic" &&
         std::ranges::count(stopped_nodes, found->second.node) != 0;
}

void survey(Env& env, OldBroker& old, const Record& record,
            std::function<void(Result<EstateRef>)> done) {
  const auto run = std::make_shared<Survey>();
  run->env = &env;
  run->old = &old;
  run->user = record.source.user;
  run->scope = record.scope;
  run->asked_at = env.steady_ms();
  run->done = std::move(done);
  run->go_on();
}

}  // namespace warren::migration
