#include "node/broker/policies/group_conflicts.h"

#include <fmt/format.h>

#include "cluster/metadata/group_arguments.h"
#include "node/broker/policies/queue_arguments.h"

namespace warren::broker {

Result<void> check_grouping_with_policies(const metadata::QueueDef& queue,
                                          const AppliedPolicies& policies) {
  const bool asks_for_groups = obeys_group_arguments(queue);
  if (!asks_for_groups && text_argument(queue.arguments, "x-requeue-to") != "back") return {};
  const PolicyDefinition merged = merge_policies(policies.policy, policies.operator_policy);
  const boost::json::value* end = merged.if_contains("requeue-to");
  const bool goes_back = end == nullptr ? !asks_for_groups : end->get_string() == "back";
  if (!goes_back || !effective_settings(queue, policies).grouping) return {};
  return make_error(Errc::invalid_argument,
                    fmt::format("invalid arg '{}' for queue '{}' in vhost '{}': a policy sets {}, "
                                "and requeue-to 'back' would break the order that group-by keeps",
                                asks_for_groups ? "x-group-by" : "x-requeue-to", queue.name,
                                queue.vhost, asks_for_groups ? "requeue-to" : "group-by"));
}

Result<void> check_auto_ack(const metadata::QueueDef& queue, const AppliedPolicies& policies) {
  if (queue.exclusive) return {};
  const QueueSettings settings = effective_settings(queue, policies);
  if (!settings.grouping || settings.single_active) return {};
  return make_error(Errc::invalid_argument,
                    fmt::format("automatic acknowledgement cannot keep the order of the message "
                                "groups of queue '{}' in vhost '{}': acknowledge each message",
                                queue.name, queue.vhost));
}

}  // namespace warren::broker
