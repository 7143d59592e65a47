#include "node/access/restrictions.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/value.hpp>

#include "base/error_cause.h"
#include "base/json_text.h"

namespace warren::access {

namespace {

bool queue_uses(const metadata::QueueDef& queue, std::string_view feature) {
  if (feature == "transient_nonexcl_queues") return !queue.durable && !queue.exclusive;
  return feature == "queue_master_locator" &&
         queue.arguments.find("x-queue-master-locator") != nullptr;
}

bool policy_uses(const metadata::PolicyDef& policy, std::string_view feature) {
  const char* key = feature == "classic_queue_mirroring" ? "ha-mode"
                    : feature == "queue_master_locator"  ? "queue-master-locator"
                                                         : nullptr;
  if (key == nullptr || policy.definition.find(key) == std::string::npos) return false;
  const boost::json::value definition = parsed_json(policy.definition);
  return definition.is_object() && definition.get_object().contains(key);
}

Result<void> check_new_queue(const Restrictions& restrictions, const metadata::QueueDef& queue) {
  for (const std::string& feature : restrictions.denied_features)
    if (queue_uses(queue, feature)) return restrictions.permit(feature);
  const std::string type(metadata::queue_type_name(queue.type));
  if (!restrictions.disabled_queue_types.contains(type)) return {};
  return make_error(Errc::invalid_argument,
                    fmt::format("cannot declare queue '{}' in vhost '{}': queue type '{}' is not "
                                "enabled (queue_types.{}.enabled = false)",
                                queue.name, queue.vhost, type, type));
}

/// A queue may keep a type or a feature that it already has.
Result<void> check_altered_queue(const Restrictions& restrictions,
                                 const metadata::AlterQueue& alter,
                                 const metadata::Catalogue& catalogue) {
  const metadata::QueueDef* before = catalogue.find_queue(alter.uid);
  if (before == nullptr || (before->type == alter.type && !check_new_queue(restrictions, *before)))
    return {};
  metadata::QueueDef after = *before;
  after.type = alter.type;
  after.arguments = alter.arguments;
  return check_new_queue(restrictions, after);
}

Result<void> check_parameter_limit(const std::string& component, std::int64_t limit,
                                   std::span<const metadata::Command> commands,
                                   const metadata::Catalogue& catalogue) {
  std::set<std::pair<std::string, std::string>> added;
  for (const auto& command : commands)
    if (const auto* put = std::get_if<metadata::PutParameter>(&command))
      if (put->def.component == component) added.emplace(put->def.vhost, put->def.name);
  if (added.empty()) return {};
  std::int64_t present = 0;
  for (const auto& parameter : catalogue.parameters()) {
    if (parameter.component != component) continue;
    ++present;
    added.erase({parameter.vhost, parameter.name});
  }
  if (added.empty() || present + std::ssize(added) <= limit) return {};
  return make_error(
      Errc::exhausted,
      fmt::format("Validation failed\n\ncomponent {} is limited to {}", component, limit),
      Cause::validation_failed);
}

}  // namespace

bool is_feature_used(std::string_view feature, const metadata::Catalogue& catalogue) {
  if (feature == "ram_node_type")
    return std::any_of(catalogue.members().begin(), catalogue.members().end(),
                       [](const auto& member) { return member.second.ram; });
  for (const auto& [name, vhost] : catalogue.vhosts()) {
    for (const auto* policies : {&vhost.policies, &vhost.operator_policies})
      for (const auto& policy : *policies)
        if (policy_uses(policy.second, feature)) return true;
    // As in RabbitMQ, the arguments of queues are not searched.
    if (feature != "transient_nonexcl_queues") continue;
    for (const auto& queue : vhost.queues)
      if (queue_uses(*queue.second, feature)) return true;
  }
  return false;
}

Result<void> Restrictions::permit(std::string_view feature) const {
  if (denied_features.empty() || !denied_features.contains(std::string(feature))) return {};
  return make_error(Errc::invalid_argument,
                    fmt::format("Feature `{}` is deprecated. Its use is not permitted per the "
                                "configuration (deprecated_features.permit.{} = false)",
                                feature, feature));
}

Result<void> Restrictions::check(std::span<const metadata::Command> commands,
                                 const metadata::Catalogue& catalogue) const {
  for (const auto& [component, limit] : parameter_limits)
    if (auto room = check_parameter_limit(component, limit, commands, catalogue); !room)
      return room;
  if (denied_features.empty() && disabled_queue_types.empty() && disabled_exchange_types.empty())
    return {};
  for (const auto& command : commands) {
    if (const auto* exchange = std::get_if<metadata::DeclareExchange>(&command);
        exchange != nullptr && disabled_exchange_types.contains(exchange->def.type) &&
        catalogue.find_exchange(exchange->def.vhost, exchange->def.name) == nullptr)
      return make_error(
          Errc::invalid_argument,
          fmt::format("{} exchange type is disabled by the configuration", exchange->def.type));
    const auto* queue = std::get_if<metadata::DeclareQueue>(&command);
    if (queue != nullptr && catalogue.find_queue(queue->def.vhost, queue->def.name) == nullptr)
      if (auto allowed = check_new_queue(*this, queue->def); !allowed) return allowed;
    if (const auto* alter = std::get_if<metadata::AlterQueue>(&command))
      if (auto allowed = check_altered_queue(*this, *alter, catalogue); !allowed) return allowed;
    if (const auto* policy = std::get_if<metadata::PutPolicy>(&command))
      for (const std::string& feature : denied_features)
        if (policy_uses(policy->def, feature)) return permit(feature);
  }
  return {};
}

void Restrictions::add_default_limits(std::span<metadata::Command> commands,
                                      const metadata::Catalogue& catalogue,
                                      Patterns& patterns) const {
  if (default_vhost_limits.empty()) return;
  for (auto& command : commands) {
    auto* put = std::get_if<metadata::PutVhost>(&command);
    if (put == nullptr || catalogue.find_vhost(put->def.name) != nullptr) continue;
    for (const auto& [pattern, limits] : default_vhost_limits)
      if (put->def.limits.empty() && patterns.matches(pattern, put->def.name))
        put->def.limits = limits;
  }
}

}  // namespace warren::access
