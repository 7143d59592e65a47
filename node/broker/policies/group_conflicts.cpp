#include "node/broker/policies/group_conflicts.h"

#include <fmt/format.h>

#include "cluster/metadata/group_arguments.h"

namespace warren::broker {

Result<void> check_grouping_with_policies(const metadata::QueueDef& queue,
                                          const AppliedPolicies& policies) {
  if (!obeys_group_arguments(queue)) return {};
  const PolicyDefinition merged = merge_policies(policies.policy, policies.operator_policy);
  const boost::json::value* end = merged.if_contains("requeue-to");
  if (end == nullptr || end->get_string() != "back") return {};
  return make_error(Errc::invalid_argument,
                    fmt::format("invalid arg 'x-group-by' for queue '{}' in vhost '{}': a policy "
                                "sets requeue-to, and requeue-to 'back' would break the order that "
                                "group-by keeps",
                                queue.name, queue.vhost));
}

Result<void> check_auto_ack(const metadata::QueueDef& queue, const AppliedPolicies& policies) {
  if (queue.exclusive || !obeys_group_arguments(queue)) return {};
  const QueueSettings settings = effective_settings(queue, policies);
  if (!settings.grouping || settings.single_active) return {};
  return make_error(Errc::invalid_argument,
                    fmt::format("automatic acknowledgement cannot keep the order of the message "
                                "groups of queue '{}' in vhost '{}': acknowledge each message",
                                queue.name, queue.vhost));
}

}  // namespace warren::broker
