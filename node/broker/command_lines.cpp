#include "node/broker/command_lines.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <string>
#include <string_view>
#include <variant>

namespace warren::broker {

namespace {

struct CommandLineOf {
  using Line = std::optional<AuditLine>;

  static AuditLine named(std::string_view action, std::string_view vhost, std::string_view name) {
    return AuditLine(action).add("vhost", vhost).add("name", name);
  }
  static AuditLine of_user(std::string_view action, std::string_view user, std::string_view vhost) {
    return AuditLine(action).add("username", user).add("vhost", vhost);
  }
  static AuditLine of_binding(std::string_view action, const metadata::BindingDef& def) {
    return AuditLine(action)
        .add("vhost", def.vhost)
        .add("source", def.source)
        .add("destination", def.destination)
        .add("destination_type", def.to_queue ? "queue" : "exchange")
        .add("routing_key", def.routing_key);
  }

  Line operator()(const metadata::PutVhost& c) const {
    AuditLine line("add_vhost");
    line.add("name", c.def.name);
    for (const auto& [limit, value] : c.def.limits) line.add_number(limit, value);
    return line;
  }
  Line operator()(const metadata::DeleteVhost& c) const {
    return AuditLine("delete_vhost").add("name", c.name);
  }
  Line operator()(const metadata::PutUser& c) const {
    return AuditLine("put_user")
        .add("username", c.def.name)
        .add("tags", fmt::format("{}", fmt::join(c.def.tags, ",")));
  }
  Line operator()(const metadata::DeleteUser& c) const {
    return AuditLine("delete_user").add("username", c.name);
  }
  Line operator()(const metadata::PutPermission& c) const {
    return of_user("set_permissions", c.def.user, c.def.vhost)
        .add("configure", c.def.configure)
        .add("write", c.def.write)
        .add("read", c.def.read);
  }
  Line operator()(const metadata::DeletePermission& c) const {
    return of_user("clear_permissions", c.user, c.vhost);
  }
  Line operator()(const metadata::PutTopicPermission& c) const {
    return of_user("set_topic_permissions", c.def.user, c.def.vhost)
        .add("exchange", c.def.exchange)
        .add("write", c.def.write)
        .add("read", c.def.read);
  }
  Line operator()(const metadata::DeleteTopicPermission& c) const {
    return of_user("clear_topic_permissions", c.user, c.vhost).add("exchange", c.exchange);
  }
  Line operator()(const metadata::DeclareExchange& c) const {
    return named("declare_exchange", c.def.vhost, c.def.name).add("type", c.def.type);
  }
  Line operator()(const metadata::DeleteExchange& c) const {
    return named("delete_exchange", c.vhost, c.name);
  }
  Line operator()(const metadata::DeclareQueue& c) const {
    return named("declare_queue", c.def.vhost, c.def.name);
  }
  Line operator()(const metadata::DeleteQueue& c) const {
    return named("delete_queue", c.vhost, c.name);
  }
  Line operator()(const metadata::Bind& c) const { return of_binding("bind", c.def); }
  Line operator()(const metadata::Unbind& c) const { return of_binding("unbind", c.def); }
  Line operator()(const metadata::PutPolicy& c) const {
    return named(c.def.is_operator ? "set_operator_policy" : "set_policy", c.def.vhost, c.def.name)
        .add("pattern", c.def.pattern)
        .add("definition", c.def.definition)
        .add_number("priority", c.def.priority)
        .add("apply_to", c.def.apply_to);
  }
  Line operator()(const metadata::DeletePolicy& c) const {
    return named(c.is_operator ? "clear_operator_policy" : "clear_policy", c.vhost, c.name);
  }
  Line operator()(const metadata::PutParameter& c) const {
    if (c.def.vhost.empty()) return AuditLine("set_global_parameter").add("name", c.def.name);
    return named("set_parameter", c.def.vhost, c.def.name).add("component", c.def.component);
  }
  Line operator()(const metadata::DeleteParameter& c) const {
    if (c.vhost.empty()) return AuditLine("clear_global_parameter").add("name", c.name);
    return named("clear_parameter", c.vhost, c.name).add("component", c.component);
  }
  Line operator()(const metadata::PutCluster& c) const {
    if (c.def.name.empty() && c.def.level_chosen)
      return AuditLine("set_compat_level").add("level", compat_level_name(c.def.level));
    if (c.def.name.empty()) return std::nullopt;
    return AuditLine("set_cluster_name").add("name", c.def.name);
  }
  template <class Other>
  Line operator()(const Other&) const {
    return std::nullopt;
  }
};

}  // namespace

std::optional<AuditLine> command_line(const metadata::Command& command) {
  return std::visit(CommandLineOf{}, command);
}

bool is_routine_command(const metadata::Command& command) {
  return std::holds_alternative<metadata::DeclareQueue>(command) ||
         std::holds_alternative<metadata::DeclareExchange>(command) ||
         std::holds_alternative<metadata::Bind>(command) ||
         std::holds_alternative<metadata::Unbind>(command);
}

}  // namespace warren::broker
