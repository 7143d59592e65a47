#include "cluster/membership/node_brief.h"

#include <fmt/format.h>

#include <boost/json.hpp>
#include <charconv>
#include <concepts>
#include <system_error>

#include "cluster/membership/node_view.h"

namespace warren::membership {

namespace json = boost::json;

namespace {

constexpr std::string_view kInService = "not under maintenance";
constexpr std::string_view kInMaintenance = "marked for maintenance";

/// The overloads are members so that they can call each other in any order.
struct BriefWriter {
  template <std::integral Number>
  static json::value write(Number number) {
    return number;
  }
  static json::value write(const std::string& text) { return json::string(text); }
  static json::value write(const QueueLosses& losses) { return losses.to_json(); }
  static json::value write(const FlagView& flags) { return to_json(flags); }
  static json::value write(const std::set<std::string>& names) { return json::value_from(names); }
  static json::value write(const NodeBrief::Alarm& alarm) {
    return json::object{
        {"type", "resource_limit"}, {"resource", alarm.resource}, {"node", alarm.node}};
  }
  static json::value write(const NodeBrief::Listener& listener) {
    return json::object{{"node", listener.node},
                        {"protocol", listener.protocol},
                        {"interface", listener.interface},
                        {"port", listener.port},
                        {"purpose", listener.purpose}};
  }
  static json::value write(const NodeBrief::Address& address) {
    return json::object{{"host", address.host}, {"port", address.port}};
  }
  static json::value write(const NodeBrief::Link& link) {
    json::object out{{"peer", link.peer}, {"state", link.is_up ? "up" : "down"}};
    if (!link.is_up) return out;
    out["encryption"] = link.encryption;
    out["queue_traffic"] = link.queue_traffic;
    return out;
  }
  template <class Value>
  static json::value write(const std::optional<Value>& value) {
    return value ? write(*value) : json::value();
  }
  template <class Value>
  static json::value write(const std::vector<Value>& values) {
    json::array out;
    for (const Value& value : values) out.push_back(write(value));
    return out;
  }
  template <class Value>
  static json::value write(const NamedValues<Value>& values) {
    json::object out;
    for (const auto& [name, value] : values) out.emplace(name, write(value));
    return out;
  }
};

/// Each function returns false for a value of the wrong shape. Lists leave such values out.
struct BriefReader {
  template <class Value>
  static bool field(const json::value& from, std::string_view key, Value& into) {
    const json::value* value = from.is_object() ? from.get_object().if_contains(key) : nullptr;
    return value != nullptr && read(*value, into);
  }

  static bool read(const json::value& from, bool& into) {
    into = from.is_bool() && from.get_bool();
    return from.is_bool();
  }
  template <std::integral Number>
  static bool read(const json::value& from, Number& into) {
    boost::system::error_code wrong;
    const auto number = from.to_number<Number>(wrong);
    if (!wrong) into = number;
    return !wrong;
  }
  static bool read(const json::value& from, std::string& into) {
    if (from.is_string()) into = std::string_view(from.get_string());
    return from.is_string();
  }
  static bool read(const json::value& from, QueueLosses& into) {
    into.add(from);
    return from.is_array();
  }
  static bool read(const json::value& from, FlagView& into) {
    auto flags = flag_view_from_json("", from);
    if (flags) into = *flags;
    return flags.has_value();
  }
  static bool read(const json::value& from, std::set<std::string>& into) {
    std::vector<std::string> names;
    if (!read(from, names)) return false;
    into.insert(names.begin(), names.end());
    return true;
  }
  static bool read(const json::value& from, NodeBrief::Alarm& into) {
    return field(from, "resource", into.resource) && field(from, "node", into.node);
  }
  static bool read(const json::value& from, NodeBrief::Listener& into) {
    return field(from, "node", into.node) && field(from, "protocol", into.protocol) &&
           field(from, "interface", into.interface) && field(from, "port", into.port) &&
           field(from, "purpose", into.purpose);
  }
  static bool read(const json::value& from, NodeBrief::Address& into) {
    return field(from, "host", into.host) && field(from, "port", into.port);
  }
  static bool read(const json::value& from, NodeBrief::Link& into) {
    std::string state;
    into.is_up = field(from, "state", state) && state == "up";
    field(from, "encryption", into.encryption);
    field(from, "queue_traffic", into.queue_traffic);
    return field(from, "peer", into.peer);
  }
  template <class Value>
  static bool read(const json::value& from, std::optional<Value>& into) {
    if (Value value{}; read(from, value)) into = std::move(value);
    return into.has_value();
  }
  template <class Value>
  static bool read(const json::value& from, std::vector<Value>& into) {
    if (!from.is_array()) return false;
    for (const json::value& item : from.get_array())
      if (Value value{}; read(item, value)) into.push_back(std::move(value));
    return true;
  }
  template <class Value>
  static bool read(const json::value& from, NamedValues<Value>& into) {
    if (!from.is_object()) return false;
    for (const auto& item : from.get_object())
      if (Value value{}; read(item.value(), value)) into.emplace_back(item.key(), std::move(value));
    return true;
  }
};

/// The fields whose form on the wire differs from their type.
struct BriefTexts {
  std::string maintenance{kInService};
  std::vector<std::string> lost_entries;
};

/// Lists the fields that are always sent, in their order on the wire.
template <class Brief, class Visit>
void visit_brief(Brief& brief, BriefTexts& texts, const Visit& visit) {
  visit("node_id", brief.node_id);
  visit("running", brief.running);
  visit("version", brief.version);
  visit("cpu_cores", brief.cpu_cores);
  visit("maintenance", texts.maintenance);
  visit("stops", brief.stops);
  visit("alarms", brief.alarms);
  visit("disc_stalls", brief.disc_stalls);
  visit("queues_can_lose", brief.queues_can_lose);
  visit("queues_surviving_zone", brief.queues_surviving_zone);
  visit("copies_catching_up", brief.copies_catching_up);
  visit("lost_entries", texts.lost_entries);
  visit("limited_use", brief.limited_use);
  visit("hears", brief.hears);
  visit("is_cut", brief.is_cut);
  visit("is_fit_to_lead", brief.is_fit_to_lead);
  visit("incarnations", brief.incarnations);
  visit("started_ms", brief.started_ms);
  visit("synced_batches", brief.synced_batches);
  visit("listeners", brief.listeners);
  visit("advertised", brief.advertised);
  visit("flags", brief.flags);
  visit("unreachable", brief.unreachable);
}

}  // namespace

json::object to_json(const NodeBrief& brief) {
  BriefTexts texts;
  if (brief.in_maintenance) texts.maintenance = kInMaintenance;
  for (const std::uint64_t id : brief.lost_entries)
    texts.lost_entries.push_back(fmt::format("{:x}", id));
  json::object out;
  visit_brief(brief, texts, [&](std::string_view key, const auto& value) {
    out[key] = BriefWriter::write(value);
  });
  if (!brief.ended.empty()) out["ended"] = BriefWriter::write(brief.ended);
  if (!brief.vanished.empty()) out["vanished"] = BriefWriter::write(brief.vanished);
  if (brief.sequence != 0) out["sequence"] = BriefWriter::write(brief.sequence);
  if (brief.links) out["links"] = BriefWriter::write(brief.links);
  return out;
}

json::array to_json(const std::vector<NodeBrief::Listener>& listeners) {
  return BriefWriter::write(listeners).as_array();
}

json::array to_json(const std::vector<NodeBrief::Alarm>& alarms) {
  return BriefWriter::write(alarms).as_array();
}

std::optional<NodeBrief> brief_from_json(const json::value& value) {
  NodeBrief brief;
  if (!BriefReader::field(value, "running", brief.running)) return std::nullopt;
  BriefTexts texts;
  visit_brief(brief, texts,
              [&](std::string_view key, auto& into) { BriefReader::field(value, key, into); });
  BriefReader::field(value, "ended", brief.ended);
  BriefReader::field(value, "vanished", brief.vanished);
  BriefReader::field(value, "sequence", brief.sequence);
  BriefReader::field(value, "links", brief.links);
  brief.in_maintenance = texts.maintenance != kInService;
  for (const std::string& hex : texts.lost_entries)
    if (std::uint64_t id = 0;
        std::from_chars(hex.data(), hex.data() + hex.size(), id, 16).ec == std::errc())
      brief.lost_entries.push_back(id);
  return brief;
}

}  // namespace warren::membership
