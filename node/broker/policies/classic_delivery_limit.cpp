#include "node/broker/policies/classic_delivery_limit.h"

#include <fmt/format.h>

#include "base/feature_list.h"
#include "node/broker/policies/policy_definition.h"

namespace warren::broker {

void mark_classic_limit(metadata::PolicyDef& policy, const metadata::Catalogue& catalogue,
                        bool is_wanted) {
  policy.limits_classic_queues = false;
  const auto definition = parse_policy_definition(policy.definition, policy.is_operator);
  if (!definition || !definition->contains("delivery-limit") ||
      !targets_queues(policy, metadata::QueueType::classic) ||
      !catalogue.has_flag(Feature::fair_delivery_limit))
    return;
  policy.limits_classic_queues = is_wanted;
  const metadata::Vhost* const vhost = catalogue.find_vhost(policy.vhost);
  if (vhost == nullptr) return;
  const auto& policies = policy.is_operator ? vhost->operator_policies : vhost->policies;
  const auto found = policies.find(policy.name);
  if (found == policies.end()) return;
  const metadata::PolicyDef& stored = found->second;
  const auto stored_definition = parse_policy_definition(stored.definition, stored.is_operator);
  if (stored_definition && *stored_definition == *definition && stored.pattern == policy.pattern &&
      stored.apply_to == policy.apply_to && stored.priority == policy.priority)
    policy.limits_classic_queues = stored.limits_classic_queues;
}

Result<void> check_classic_limit(const metadata::QueueDef& queue,
                                 const metadata::Catalogue& catalogue) {
  if (queue.type != metadata::QueueType::classic ||
      queue.arguments.find("x-delivery-limit") == nullptr ||
      catalogue.has_flag(Feature::fair_delivery_limit))
    return {};
  return make_error(Errc::invalid_argument,
                    fmt::format("invalid arg 'x-delivery-limit' for queue '{}' in vhost '{}': a "
                                "classic queue needs the feature flag fair_delivery_limit for it",
                                queue.name, queue.vhost));
}

}  // namespace warren::broker
