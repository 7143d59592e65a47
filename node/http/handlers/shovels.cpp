// Shovels, as rabbitmq_shovel_management shows them.

#include <array>
#include <utility>

#include "base/plumbing/json_reader.h"
#include "node/broker/definitions/protected_shovels.h"
#include "node/http/handlers/handlers.h"
#include "node/http/lists/rows.h"

namespace warren::http {

namespace json = boost::json;

namespace {

/// Pairs of a field's name in the tools and its name in the API.
constexpr std::array<std::pair<std::string_view, std::string_view>, 14> kNames{{
    {"last_changed", "timestamp"},
    {"termination_reason", "reason"},
    {"source", "src_uri"},
    {"source_protocol", "src_protocol"},
    {"source_address", "src_address"},
    {"source_queue", "src_queue"},
    {"source_exchange", "src_exchange"},
    {"source_exchange_key", "src_exchange_key"},
    {"destination", "dest_uri"},
    {"destination_protocol", "dest_protocol"},
    {"destination_address", "dest_address"},
    {"destination_queue", "dest_queue"},
    {"destination_exchange", "dest_exchange"},
    {"destination_exchange_key", "dest_exchange_key"},
}};

json::object shown(const json::object& row) {
  json::object out;
  for (const auto& [key, value] : row) {
    std::string_view name = key;
    for (const auto& [from, to] : kNames)
      if (from == name) name = to;
    if (name == "reason" && value == "") continue;
    out[name] = value;
  }
  return out;
}

}  // namespace

/// Answers 404 if the path names no shovel. Afterwards the call refers to the shovel's parameter.
static bool is_shovel(const CallRef& call) {
  call->parameters["component"] = "shovel";
  if (has_parameter(call)) return true;
  call->not_found();
  return false;
}

void list_shovels(const CallRef& call) {
  const std::string vhost = call->at("vhost"), name = call->at("name");
  call->list({"list_shovels", {}},
             [call, vhost, name](const json::object& row) -> std::optional<json::object> {
               const std::string in(text_view_in(row, "vhost"));
               if ((!vhost.empty() && in != vhost) || !call->sees(in)) return std::nullopt;
               if (!name.empty() && text_view_in(row, "name") != name) return std::nullopt;
               return shown(row);
             });
}

/// Returns a list, as RabbitMQ does, because several nodes may report the same shovel.
void get_shovel(const CallRef& call) {
  if (is_shovel(call)) list_shovels(call);
}

void delete_shovel(const CallRef& call) {
  if (!is_shovel(call)) return;
  if (broker::is_protected_shovel(call->broker().catalogue(), call->at("vhost"), call->at("name")))
    return call->fail(405, "method_not_allowed",
                      "The shovel is protected. Delete its parameter instead.");
  delete_parameter(call);
}

void restart_shovel(const CallRef& call) {
  call->run("restart_shovel", {{"vhost", call->at("vhost")}, {"name", call->at("name")}},
            [call] { call->no_content(); });
}

}  // namespace warren::http
