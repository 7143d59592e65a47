#pragma once
// The flags and other names that the routes which change something take. A route that is not
// strict, and has neither a flag nor a form, needs no row.
// Written by deploy/reference/generate from node/http/handlers/routes.cpp and routes.yaml.

#include <string_view>

namespace warren::http {

/// The names in each list are separated by spaces.
struct RouteInputs {
  std::string_view method, pattern;
  std::string_view query_flags, query_others, body_flags, body_others;
  bool is_strict{false};  ///< any other name is refused
  bool takes_form{false};
};

// clang-format off
inline constexpr RouteInputs kRouteInputs[] = {
    {"POST", "/definitions", "dry_run", "",
     "", "", false, true},
    {"POST", "/all-configuration", "dry_run", "",
     "", "", false, true},
    {"POST", "/definitions/:vhost", "dry_run", "",
     "", "", false, true},
    {"PUT", "/definitions", "dry_run prune all_vhosts force", "plan",
     "", "vhosts users permissions topic_permissions parameters global_parameters policies exchanges queues bindings", true, true},
    {"PUT", "/definitions/:vhost", "dry_run prune all_vhosts force", "plan",
     "", "vhosts users permissions topic_permissions parameters global_parameters policies exchanges queues bindings", true, true},
    {"POST", "/login", "", "",
     "", "", false, true},
    {"PUT", "/vhosts/:name", "", "",
     "tracing", "", false, false},
    {"POST", "/users/:user/copy-permissions", "", "plan",
     "", "from", true, false},
    {"PUT", "/exchanges/:vhost/:name", "", "",
     "durable auto_delete internal", "", false, false},
    {"DELETE", "/exchanges/:vhost/:name", "if-unused", "",
     "", "", false, false},
    {"POST", "/exchanges/:vhost/:name/delayed/cancel", "", "plan",
     "base64 all progress", "message_ids place", true, false},
    {"POST", "/exchanges/:vhost/:name/delayed/release", "", "plan",
     "base64 all progress", "message_ids place", true, false},
    {"PUT", "/queues/:vhost/:name", "", "",
     "durable auto_delete", "", false, false},
    {"POST", "/queues/:vhost/:name/alter", "", "plan",
     "end_former force dry_run", "type set remove", true, false},
    {"DELETE", "/queues/:vhost/:name", "if-empty if-unused", "",
     "", "", false, false},
    {"POST", "/queues/:vhost/:name/messages/:message/publish", "", "",
     "", "routing_key payload set_headers remove_headers", true, false},
    {"DELETE", "/queues/:vhost/:name/messages", "", "plan",
     "all", "ids", true, false},
    {"POST", "/queues/:vhost/:name/move", "", "",
     "all allow_drops", "ids target within from until", true, false},
    {"POST", "/queues/:vhost/:name/send-back", "", "plan",
     "all dry_run progress", "ids", true, false},
    {"PUT", "/policies/:vhost/:name", "dry_run", "",
     "", "", false, false},
    {"DELETE", "/policies/:vhost/:name", "dry_run", "",
     "", "", false, false},
    {"PUT", "/operator-policies/:vhost/:name", "dry_run", "",
     "", "", false, false},
    {"DELETE", "/operator-policies/:vhost/:name", "dry_run", "",
     "", "", false, false},
};
// clang-format on

}  // namespace warren::http
