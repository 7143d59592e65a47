#include "node/http/handlers/stream_clients.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/plumbing/json_reader.h"
#include "base/plumbing/strings.h"
#include "node/http/handlers/handlers.h"
#include "node/http/lists/rows.h"
#include "node/http/server/call.h"

namespace warren::http {

namespace json = boost::json;

namespace {

json::object stream_client_scope(const CallRef& call) {
  json::object arguments = call->scope();
  if (call->parameters.contains("name")) arguments["connection"] = call->at("name");
  return arguments;
}

/// Turns a row of the tools into one of the API. `columns` are passed on, without a leading
/// "messages_".
Call::Shape stream_client_shape(const CallRef& call, std::vector<std::string_view> columns) {
  return
      [call, columns = std::move(columns)](const json::object& row) -> std::optional<json::object> {
        const auto differs = [&](const char* parameter, const char* column) {
          return call->parameters.contains(parameter) &&
                 call->at(parameter) != text_view_in(row, column);
        };
        if (!connection_shown(call, row) || differs("name", "connection_name") ||
            differs("queue", "stream"))
          return std::nullopt;
        json::object out{
            {"queue", json::object{{"name", text_view_in(row, "stream")},
                                   {"vhost", text_view_in(row, "vhost")}}},
            {"connection_details", json::object{{"name", text_view_in(row, "connection_name")},
                                                {"node", text_view_in(row, "node")},
                                                {"peer_host", text_view_in(row, "peer_host")},
                                                {"peer_port", number_in(row, "peer_port")},
                                                {"user", text_view_in(row, "user")}}}};
        constexpr std::string_view kPrefix = "messages_";
        for (const std::string_view column : columns)
          if (const auto* value = row.if_contains(column))
            out[column.substr(column.starts_with(kPrefix) ? kPrefix.size() : 0)] = *value;
        return out;
      };
}

/// Forms send numbers as texts.
std::optional<std::int64_t> whole_number_of(const json::value& value) {
  if (value.is_int64()) return value.get_int64();
  return value.is_string() ? number_from<std::int64_t>(value.get_string()) : std::nullopt;
}

/// The endings of the partitions' names, which are also their binding keys.
Result<json::array> super_stream_keys(const json::object& body) {
  constexpr std::size_t kMost = 1000;
  json::array keys;
  for (std::string_view rest = text_view_in(body, "binding-keys");
       !rest.empty() && keys.size() <= kMost;) {
    std::string_view key = rest.substr(0, rest.find(','));
    rest.remove_prefix(std::min(rest.size(), key.size() + 1));
    while (key.starts_with(' ')) key.remove_prefix(1);
    while (key.ends_with(' ')) key.remove_suffix(1);
    keys.emplace_back(key);
  }
  const auto* partitions = body.if_contains("partitions");
  const bool counted = partitions != nullptr && *partitions != "";
  if (counted == !keys.empty())
    return make_error(Errc::invalid_argument, "Specify either partitions or binding-keys.");
  const std::int64_t count = counted ? whole_number_of(*partitions).value_or(0) : 0;
  for (std::int64_t at = 0; at < count && keys.size() <= kMost; ++at)
    keys.emplace_back(std::to_string(at));
  if (keys.empty() || keys.size() > kMost)
    return make_error(Errc::invalid_argument, "The number of partitions must be 1 to 1000.");
  return keys;
}

/// Adds the arguments of the streams to those of the control method.
Result<void> add_super_stream_arguments(const json::object& body, json::object& args) {
  const auto* given = body.if_contains("arguments");
  if (given == nullptr) return {};
  if (!given->is_object()) return make_error(Errc::invalid_argument, "arguments must be an object");
  for (const auto& [key, value] : given->get_object()) {
    std::string name(key.substr(key.starts_with("x-") ? 2 : 0));
    std::ranges::replace(name, '-', '_');
    const bool is_number = name == "max_length_bytes" || name == "initial_cluster_size" ||
                           name == "stream_max_segment_size_bytes";
    if (const auto number = whole_number_of(value); is_number && number)
      args[name] = *number;
    else if (value.is_string() && (name == "max_age" || name == "queue_leader_locator"))
      args[name == "max_age" ? "max_age" : "leader_locator"] = value;
    else
      return make_error(Errc::invalid_argument,
                        "the argument " + std::string(key) + " is unknown or has a wrong type");
  }
  return {};
}

}  // namespace

void list_stream_connections(const CallRef& call) {
  call->list({"list_connections", call->with_rates({})},
             [call](const json::object& row) -> std::optional<json::object> {
               if (text_view_in(row, "protocol") != "stream" || !connection_shown(call, row))
                 return std::nullopt;
               return connection_json(row);
             });
}

void list_stream_publishers(const CallRef& call) {
  call->list({"list_stream_publishers", stream_client_scope(call)},
             stream_client_shape(call, {"publisher_id", "reference", "messages_published",
                                        "messages_confirmed", "messages_errored"}));
}

void list_stream_consumers(const CallRef& call) {
  call->list({"list_stream_consumers", stream_client_scope(call)},
             stream_client_shape(call, {"subscription_id", "credits", "messages_consumed", "offset",
                                        "offset_lag", "active", "activity_status", "properties"}));
}

void get_stream_tracking(const CallRef& call) {
  call->give_up_in_time("the stream's leader gave no answer");
  call->gather(
      {"list_stream_tracking", {{"vhost", call->at("vhost")}, {"stream", call->at("queue")}}},
      [call](const json::array& rows) {
        json::object offsets, writers;
        for (const json::value& each : rows) {
          const json::object& row = each.as_object();
          (text_view_in(row, "type") == "offset" ? offsets : writers)[text_view_in(row, "name")] =
              row.at("tracking_value");
        }
        call->ok({{"offsets", std::move(offsets)}, {"writers", std::move(writers)}});
      });
}

void put_super_stream(const CallRef& call) {
  json::object body;
  if (!call->read_body(body)) return;
  const std::string vhost = call->at("vhost"), name = call->at("name");
  const auto keys = super_stream_keys(body);
  if (!keys) return call->fail(keys.error());
  json::object args{{"vhost", vhost}, {"name", name}, {"binding_keys", *keys}};
  Result<void> allowed = add_super_stream_arguments(body, args);
  using access::Permission, access::ResourceKind;
  const auto require = [&](Permission permission, ResourceKind kind, const std::string& resource) {
    if (allowed)
      allowed = call->broker().access().require(call->user, vhost, permission, kind, resource);
  };
  require(Permission::configure, ResourceKind::exchange, name);
  require(Permission::read, ResourceKind::exchange, name);
  for (const json::value& key : *keys)
    for (const Permission permission : {Permission::configure, Permission::write})
      require(permission, ResourceKind::queue, name + "-" + std::string(key.get_string()));
  if (!allowed) return call->fail(allowed.error());
  call->run("add_super_stream", args, [call] { call->no_content(); });
}

}  // namespace warren::http
