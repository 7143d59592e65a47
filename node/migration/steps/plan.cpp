#include "node/migration/steps/plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

#include "base/uri.h"
#include "node/config/plugins.h"
#include "node/migration/mqtt/old_mqtt.h"
#include "node/migration/relay/relay.h"
#include "node/migration/steps/application_checks.h"
#include "node/migration/steps/loss_checks.h"
#include "node/migration/steps/tie_checks.h"
#include "node/migration/streams/stream_plan.h"
#include "node/queues/queue/queue_api.h"
#include "node/shovel/uri.h"

namespace warren::migration {

namespace {

/// An estimate of a record's header, names and properties.
constexpr std::uint64_t kBytesBesideBody = 200;

void check_plugins(const Estate& estate, const Capacity& capacity, Findings& findings) {
  constexpr std::string_view kWithListener[] = {
      "rabbitmq_management", "rabbitmq_mqtt",     "rabbitmq_prometheus", "rabbitmq_stomp",
      "rabbitmq_stream",     "rabbitmq_web_mqtt", "rabbitmq_web_stomp",  "rabbitmq_event_exchange"};
  if (estate.plugins.empty())
    findings.differences.add(
        "the old broker has no statistics now, so its plugins and the sizes of its queues are "
        "unknown");
  std::set<std::string> names = config::with_dependencies(estate.plugins);
  names.insert(estate.plugins.begin(), estate.plugins.end());
  for (const std::string& name : names) {
    const config::PluginInfo* plugin = config::find_plugin(name);
    if (plugin == nullptr)
      findings.differences.add(fmt::format("the plugin {} does not exist in Warren", name));
    else if (!plugin->missing.empty())
      findings.differences.add(fmt::format("the plugin {} differs: {}", name, plugin->missing));
    else if (name.starts_with("rabbitmq_auth_"))
      findings.differences.add(
          fmt::format("the settings of the plugin {} must be copied from rabbitmq.conf", name));
    else if (std::ranges::count(kWithListener, name) != 0 &&
             std::ranges::count(capacity.plugins, name) == 0)
      findings.differences.add(fmt::format(
          "the plugin {0} is not enabled here; run 'rabbitmq-plugins enable {0}' on each node",
          name));
  }
}

void check_queue(const ObjectName& name, const OldQueue& queue, const Capacity& capacity,
                 Findings& findings) {
  const auto about = [&](std::string_view text) {
    return fmt::format("{} {}", describe("queue", name), text);
  };
  const std::uint64_t average = queue.bytes / std::max<std::uint64_t>(1, queue.messages);
  if (queue.type == "quorum" && average > broker::kCopiedRecordMax)
    findings.blockers.add(
        about(fmt::format("has messages of {} bytes, and a quorum queue takes {} here", average,
                          broker::kCopiedRecordMax)));
  else if (queue.type == "quorum" && queue.bytes > broker::kCopiedRecordMax && average > (1 << 20))
    findings.differences.add(about("has large messages, and would stop at one above 47 MiB"));
  if (average > capacity.max_message_size)
    findings.differences.add(about(fmt::format(
        "has messages of {} bytes; they move, but max_message_size lets publishers send only {}",
        average, capacity.max_message_size)));
  if (queue.setting("message-ttl") != nullptr)
    findings.differences.add(
        about("has a time to live, which begins anew for messages whose age the old broker does "
              "not reveal"));
  if (const json::value* limit = queue.setting("delivery-limit"); limit != nullptr && *limit != -1)
    findings.differences.add(about(
        "has a delivery limit, and a broken connection of the migration counts as a delivery"));
}

std::vector<std::string> uris_of_bridge(const json::object& bridge) {
  std::vector<std::string> uris;
  for (const char* key : {"src-uri", "dest-uri", "uri"}) {
    std::ranges::move(texts_in(bridge, key), std::back_inserter(uris));
    uris.push_back(text_in(bridge, key));
  }
  return uris;
}

/// An address without a host means the broker on which the shovel runs.
std::set<std::string> hosts_of_shovel(const json::object& shovel) {
  std::set<std::string> hosts;
  for (const std::string& uri : uris_of_bridge(shovel))
    if (const auto parts = split_uri(uri); parts && !parts->host.empty())
      hosts.emplace(parts->host);
  return hosts;
}

/// Whether RabbitMQ verifies a server without being told to depends on its version and settings.
void check_verification(const std::string& name, const json::object& bridge, Findings& findings) {
  std::set<std::string> servers;
  for (const std::string& text : uris_of_bridge(bridge))
    if (const auto uri = shovel::parse_uri(text); uri && uri->tls && uri->option("verify").empty())
      servers.insert(uri->shown);
  for (const std::string& server : servers)
    findings.differences.add(fmt::format(
        "{} will verify the certificate and the name of {}, which the old broker may not do; if "
        "that fails, its URI needs the option cacertfile, server_name_indication or "
        "verify=verify_none",
        name, server));
}

void check_bridges(const Estate& estate, const Source& source, Findings& findings) {
  for (const json::value& item : array_in(estate.definitions, "parameters")) {
    const json::object& row = object_of(item);
    const std::string component = text_in(row, "component");
    const std::string name = describe(component, {text_in(row, "vhost"), text_in(row, "name")});
    if (component == "federation-upstream")
      findings.differences.add(
          name +
          " gets new upstream queues at 'finish', and this cluster keeps its own cluster name");
    if (component == "shovel" || component == "federation-upstream")
      check_verification(name, object_in(row, "value"), findings);
    if (component != "shovel") continue;
    for (const std::string& host : hosts_of_shovel(object_in(row, "value"))) {
      const auto is_there = [&](const std::string& url) { return split_uri(url)->host == host; };
      findings.differences.add(
          std::ranges::any_of(source.addresses.at("amqp"), is_there)
              ? name +
                    " names a host of the old broker, and will still connect there after 'finish'"
              : fmt::format("{} will still connect to '{}' after 'finish'; change it then if that "
                            "name leads to the old broker",
                            name, host));
    }
  }
}

void check_policies_here(const Estate& estate, const Target& target, Findings& findings) {
  ExportedPolicies here(ExportedPolicies::Broker::warren, target.comparison->here);
  here.add(document_of(target.choice->imports));
  check_policy_ties(estate, here, findings);
  for (const auto& [name, queue] : estate.queues) {
    const json::object row{{"vhost", name.vhost},
                           {"name", name.name},
                           {"type", queue.type},
                           {"arguments", queue.arguments}};
    check_limits(name, queue.kind, queue.limits, here.limits(row), Side::here, findings);
  }
}

void check_definitions(const Estate& estate, const Target& target, Findings& findings) {
  for (const std::string& text : texts_in(target.dry_run, "refused"))
    findings.blockers.add("Warren refuses the " + text);
  for (const char* key : {"without_effect", "warnings"})
    for (std::string& text : texts_in(target.dry_run, key))
      findings.differences.add(std::move(text));
  for (std::string& text : target.choice->findings.blockers.all())
    findings.blockers.add(std::move(text));
  for (std::string& text : target.choice->findings.differences.all())
    findings.differences.add(std::move(text));
  if (target.level != level_of(estate))
    findings.differences.add(
        fmt::format("this cluster keeps its compatibility level {}; 'rabbitmqctl set_compat_level "
                    "{}' gives it that of the old broker",
                    compat_level_name(target.level), compat_level_name(level_of(estate))));
  if (const std::string type = text_in(estate.overview, "default_queue_type");
      !type.empty() && type != "classic")
    findings.differences.add(fmt::format(
        "the old broker has default_queue_type = {}, which rabbitmq.conf needs here too", type));
}

}  // namespace

void find_left_behind(const Estate& estate, Findings& findings) {
  for (const auto& [name, messages] : estate.delayed)
    findings.left_behind.add(
        fmt::format("{} holds {} messages, which cannot be read; each moves when its delay ends "
                    "before 'finish'",
                    describe("delayed exchange", name), messages));
  for (const auto& [name, queue] : estate.queues) {
    if (queue.dead_letters != 0)
      findings.left_behind.add(
          fmt::format("{} keeps {} dead letters that their target has not taken",
                      describe("queue", name), queue.dead_letters));
    if (queue.kind == QueueKind::exclusive && queue.messages != 0)
      findings.left_behind.add(
          fmt::format("{} has {} messages, which only its own connection can read",
                      describe("exclusive queue", name), queue.messages));
  }
  find_mqtt_left_behind(estate, findings);
  for (const std::string& name : estate.static_shovels)
    findings.left_behind.add(fmt::format(
        "the static shovel '{}' runs until the old broker stops; copy it from advanced.config",
        name));
  if (level_of(estate) != metadata::CompatLevel::v3_10)
    findings.left_behind.add(
        "if AMQP 1.0 clients have published to queues, their messages move without the fields that "
        "AMQP 0-9-1 lacks, such as the subject");
  if (has_upstreams(estate.definitions))
    findings.left_behind.add(
        "a federated exchange of the old broker has its own queue on each upstream, whose backlog "
        "at 'finish' does not move; messages that are federated during 'finish' arrive twice, and "
        "are not counted");
  if (estate.plugins.contains("rabbitmq_message_deduplication"))
    findings.left_behind.add("the caches of deduplicating exchanges cannot be read");
}

json::object make_plan(const Estate& estate, const Record& record, const Target& target,
                       Findings findings) {
  check_definitions(estate, target, findings);
  check_policies_here(estate, target, findings);
  check_plugins(estate, target.capacity, findings);
  check_temporary_queues(estate, findings);
  check_mqtt(estate, record, findings);
  check_streams(estate, record, findings);
  check_bridges(estate, record.source, findings);
  if (std::ranges::any_of(estate.queues, [](const auto& entry) {
        return entry.second.kind == QueueKind::ordinary && entry.second.messages != 0;
      }))
    findings.differences.add(
        "the expiration of a waiting message begins anew if the old broker does not reveal its "
        "age");
  if (level_of(estate) != metadata::CompatLevel::v3_10)
    findings.differences.add(
        "a broken connection of the migration counts towards the default delivery limit of quorum "
        "queues");
  constexpr std::int64_t kUsualConnections = 8;
  for (const auto& [vhost, room] : estate.free_connections)
    if (room < 2 * kUsualConnections)
      findings.differences.add(
          fmt::format("vhost '{}' allows only {} further connections on the old broker, and the "
                      "migration needs about {}; raise its max-connections",
                      vhost, room, kUsualConnections));
  check_retry_permissions(estate, findings);
  find_left_behind(estate, findings);
  for (const std::string& node : estate.stopped_nodes)
    findings.differences.add(
        fmt::format("the old node {} is down, and its classic queues move when it returns", node));

  json::object counts;
  for (const Definition& definition : movable_definitions(estate.definitions)) {
    const std::string_view key =
        is_bridge(definition) ? "shovels_and_upstreams" : definition.section;
    const std::uint64_t before = number_in(counts, key);
    counts[key] = before + 1;
  }
  constexpr std::size_t kListedMax = 500;
  json::array queues;
  std::uint64_t messages = 0, bytes = 0;
  for (const auto& [name, queue] : estate.queues) {
    if (queue.kind == QueueKind::exclusive || queue.kind == QueueKind::own) continue;
    if (queue.kind == QueueKind::ordinary) check_queue(name, queue, target.capacity, findings);
    messages += queue.messages;
    bytes += queue.bytes;
    if (queues.size() < kListedMax && (queue.messages != 0 || estate.queues.size() <= kListedMax))
      queues.push_back(json::object{{"vhost", name.vhost},
                                    {"name", name.name},
                                    {"type", queue.type},
                                    {"messages", queue.messages},
                                    {"bytes", queue.bytes},
                                    {"consumers", queue.consumers.size()}});
  }
  check_short_lived_queues(estate, findings);
  const std::uint64_t needed = bytes + messages * kBytesBesideBody;
  if (needed > target.capacity.free_bytes)
    findings.blockers.add(
        fmt::format("a copy of all messages needs about {} bytes, and this node has {} free",
                    needed, target.capacity.free_bytes));
  return {{"source", estate.cluster_name},
          {"version", estate.version},
          {"vhosts", estate.scope.names()},
          {"level", compat_level_name(target.level)},
          {"definitions", std::move(counts)},
          {"queues", std::move(queues)},
          {"messages", messages},
          {"needed_bytes", needed},
          {"free_bytes", target.capacity.free_bytes},
          {"client_count", estate.clients.size()},
          {"gradual", record.gradual},
          {"drained",
           to_json_array((record.gradual ? Sentences() : find_drained_queues(estate)).all())},
          {"routes", to_json_array(find_changed_routes(estate, target).all())},
          {"exclusive", to_json_array(find_exclusive_uses(estate).all())},
          {"blockers", to_json_array(findings.blockers.all())},
          {"conflicts", to_json_array(target.choice->conflicts.all())},
          {"left_behind", to_json_array(findings.left_behind.all())},
          {"differences", to_json_array(findings.differences.all())}};
}

}  // namespace warren::migration
