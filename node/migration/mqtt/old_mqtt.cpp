#include "node/migration/mqtt/old_mqtt.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/table_json.h"
#include "node/message/message.h"
#include "node/migration/mqtt/session_queues.h"
#include "node/wire/mqtt/fields.h"
#include "node/wire/mqtt/topic.h"

namespace warren::migration {

namespace {

std::vector<ObjectName> parse_topic_list(std::string_view text) {
  std::vector<ObjectName> topics;
  if (text.starts_with("\xEF\xBB\xBF")) text.remove_prefix(3);
  while (!text.empty()) {
    std::string line(text.substr(0, text.find('\n')));
    text.remove_prefix(std::min(text.size(), line.size() + 1));
    if (line.ends_with('\r')) line.pop_back();
    if (const std::size_t tab = line.find('\t'); tab != std::string::npos)
      topics.push_back({line.substr(0, tab), line.substr(tab + 1)});
    else if (!line.empty())
      topics.push_back({"/", std::move(line)});
  }
  return topics;
}

bool serves_mqtt(const Estate& estate) {
  return std::ranges::any_of(array_in(estate.overview, "listeners"), [](const json::value& row) {
    return text_in(object_of(row), "protocol").find("mqtt") != std::string::npos;
  });
}

void read_mqtt_bindings(OldMqtt& old) {
  for (const json::value& item : array_in(old.estate->definitions, "bindings")) {
    const json::object& row = object_of(item);
    const auto arguments = json_to_table(object_in(row, "arguments"));
    metadata::BindingDef binding{
        text_in(row, "vhost"),       text_in(row, "source"),
        text_in(row, "destination"), text_in(row, "destination_type") == "queue",
        text_in(row, "routing_key"), arguments ? *arguments : FieldTable()};
    if (binding.source.starts_with(kOwnPrefix)) continue;
    if (binding.source == "amq.topic" ||
        queue_kind(binding.destination, "", false) == QueueKind::mqtt)
      if (std::string topic = mqtt::to_filter(binding.routing_key); can_ask_for(topic))
        old.vhosts[binding.vhost].topics.insert(std::move(topic));
    const auto queue = old.queues.find({binding.vhost, binding.destination});
    if (binding.to_queue && queue != old.queues.end()) queue->second.push_back(std::move(binding));
  }
}

}  // namespace

bool can_ask_for(std::string_view topic) {
  return topic.size() <= broker::kMaxNameBytes && mqtt::valid_topic(topic) &&
         mqtt::valid_string(topic) && !mqtt::is_shared(topic);
}

bool defines_session(const json::object& row, const Estate& estate) {
  const auto queue = estate.queues.find(
      {text_in(row, "vhost"), text_in(row, row.contains("name") ? "name" : "destination")});
  return queue != estate.queues.end() && queue->second.of_session &&
         !text_in(row, "source").starts_with(kOwnPrefix);
}

OldMqtt read_old_mqtt(EstateRef estate, std::string_view listed_topics) {
  OldMqtt old;
  old.estate = std::move(estate);
  const json::object& definitions = old.estate->definitions;
  old.used_vhosts.insert("/");
  for (const std::string& vhost : old.estate->vhosts) old.vhosts[vhost];
  for (const json::value& item : array_in(definitions, "queues"))
    if (const json::object& row = object_of(item);
        defines_session(row, *old.estate) || text_in(row, "name").starts_with(kOwnPrefix))
      old.queues[{text_in(row, "vhost"), text_in(row, "name")}];
  read_mqtt_bindings(old);
  for (const auto& [name, queue] : old.estate->queues) {
    if (queue.kind == QueueKind::mqtt) old.used_vhosts.insert(name.vhost);
    if (queue.of_session) old.model = &queue;
  }
  for (const OldClient& client : old.estate->clients) {
    if (client.protocol.find("MQTT") == std::string::npos) continue;
    old.connected.insert({client.vhost, client.label});
    old.used_vhosts.insert(client.vhost);
  }
  for (ObjectName& topic : parse_topic_list(listed_topics)) {
    old.used_vhosts.insert(topic.vhost);
    old.vhosts[topic.vhost].topics.insert(std::move(topic.name));
  }
  for (const char* section : {"policies", "exchanges"})
    for (const json::value& item : array_in(definitions, section))
      if (const json::object& row = object_of(item);
          object_in(row, "definition").contains("alternate-exchange") ||
          (text_in(row, "type") == "topic" &&
           object_in(row, "arguments").contains("alternate-exchange")))
        old.vhosts[text_in(row, "vhost")].may_listen = false;
  return old;
}

void check_mqtt(const Estate& estate, const Record& record, Findings& findings) {
  const auto urls = record.source.addresses.find("mqtt");
  const bool is_reached = urls != record.source.addresses.end() && !urls->second.empty();
  for (const ObjectName& topic : parse_topic_list(text_in(record.options, kRetainedTopicsOption))) {
    const std::string_view problem =
        !estate.scope.includes(topic.vhost)    ? ""
        : !is_reached                          ? "the old broker has no MQTT listener"
        : !estate.vhosts.contains(topic.vhost) ? "the old broker has no such virtual host"
        : !can_ask_for(topic.name)             ? "a topic has no wildcards, and at most 255 bytes"
                                               : "";
    if (!problem.empty())
      findings.blockers.add(
          fmt::format("--retained-topics names the {}, but {}", describe("topic", topic), problem));
  }
  if (is_reached)
    findings.differences.add(
        "the migration subscribes to all MQTT topics of the old broker, so no message to its MQTT "
        "exchange is returned as unroutable");
  if (std::ranges::none_of(estate.queues,
                           [](const auto& queue) { return queue.second.of_session; }))
    return;
  findings.differences.add(
      "the expiry interval of each offline MQTT session begins anew at 'finish'");
  findings.differences.add(
      "the messages of offline MQTT sessions move here, and a client that returns to the old "
      "broker must stay for some seconds to get them");
  findings.differences.add(
      "the old broker stores a dot in an MQTT filter as a slash, so a client with such a filter "
      "must subscribe again");
}

void find_mqtt_left_behind(const Estate& estate, Findings& findings) {
  if (serves_mqtt(estate))
    findings.left_behind.add(
        "the old broker cannot list its retained MQTT messages; each stays there unless its topic "
        "is in --retained-topics, in a binding, or in a message that the migration sees");
  bool has_sessions = false;
  for (const auto& [name, queue] : estate.queues) {
    has_sessions |= queue.of_session;
    if (name.name.starts_with("mqtt-will-"))
      findings.left_behind.add(describe("queue", name) +
                               " is for a delayed will, which the old broker publishes even if its "
                               "client connects here");
  }
  if (!has_sessions) return;
  findings.left_behind.add(
      "MQTT wills and packet ids do not move; a client gives its will again when it connects");
  findings.left_behind.add(
      has_mqtt_proxy(estate)
          ? "the old broker keeps no MQTT subscription with QoS 0 beyond its connection"
          : "waiting MQTT messages lose their retain flag, their payload format indicator, and the "
            "order and repetitions of their user properties");
}

}  // namespace warren::migration
