#include "node/broker/oversight/queue_protection.h"

#include <fmt/format.h>

#include <optional>
#include <string>
#include <variant>

#include "node/broker/broker.h"

namespace warren::broker {

namespace {

std::optional<bool> protection_in(const metadata::PolicyDef* policy) {
  if (policy == nullptr || policy->definition.find("protected") == std::string::npos)
    return std::nullopt;
  const PolicyDefinition definition = merge_policies(policy, nullptr);
  const auto* value = definition.if_contains("protected");
  return value == nullptr ? std::nullopt : std::optional(*value == true);
}

Result<void> refusal(const std::string& object, const metadata::PolicyDef& policy) {
  return make_error(Errc::conflict,
                    fmt::format("{} is protected from deletion and purging by {}policy '{}'",
                                object, policy.is_operator ? "operator " : "", policy.name));
}

/// The patterns are not matched, because that would take too long with many queues.
Result<void> check_all_unprotected(const metadata::Vhost& vhost) {
  if (vhost.queues.empty()) return {};
  for (const auto* policies : {&vhost.operator_policies, &vhost.policies})
    for (const auto& [name, policy] : *policies)
      if (protection_in(&policy).value_or(false))
        return refusal(fmt::format("the content of vhost '{}'", policy.vhost), policy);
  return {};
}

}  // namespace

const metadata::PolicyDef* protecting_policy(const metadata::QueueDef& queue,
                                             const AppliedPolicies& policies) {
  if (queue.exclusive) return nullptr;
  for (const metadata::PolicyDef* policy : {policies.operator_policy, policies.policy})
    if (const auto protects = protection_in(policy)) return *protects ? policy : nullptr;
  return nullptr;
}

Result<void> check_unprotected(const Broker& broker, const metadata::QueueDef& queue) {
  // An endpoint may outlive its queue.
  const metadata::QueueDef* listed = broker.catalogue().find_queue(queue.uid);
  const auto* policy =
      listed == nullptr ? nullptr : protecting_policy(*listed, broker.policies_for(*listed));
  if (policy == nullptr) return {};
  return refusal(fmt::format("queue '{}' in vhost '{}'", queue.name, queue.vhost), *policy);
}

Result<void> check_deletion(const Broker& broker, const metadata::Command& command) {
  // Only the broker asks for a remainder, also for a protected queue that ends by itself.
  if (const auto* deletion = std::get_if<metadata::DeleteQueue>(&command);
      deletion != nullptr && deletion->remainder.empty())
    if (const auto* queue = broker.catalogue().find_queue(deletion->vhost, deletion->name))
      return check_unprotected(broker, *queue);
  if (const auto* deletion = std::get_if<metadata::DeleteVhost>(&command))
    if (const auto* vhost = broker.catalogue().find_vhost(deletion->name))
      return check_all_unprotected(*vhost);
  return {};
}

}  // namespace warren::broker
