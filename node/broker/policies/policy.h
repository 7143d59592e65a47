#pragma once
// What a policy makes of the settings of a queue or exchange, together with the
// operator policy and the object's own arguments. Pure.

#include "cluster/metadata/catalogue.h"
#include "node/broker/policies/policy_definition.h"
#include "node/queues/queue/queue_settings.h"

#include <map>
#include <optional>
#include <string>
#include <vector>

namespace warren::broker {

/// The policies in force for one object; null = none. Owner: they lie in the catalogue.
struct AppliedPolicies {
  const metadata::PolicyDef* policy{nullptr};
  const metadata::PolicyDef* operator_policy{nullptr};
};

/// Both definitions in one: of limits the lower, of everything else the operator's.
/// A definition that does not parse counts as empty: validation keeps those out of the catalogue.
PolicyDefinition merge_policies(const metadata::PolicyDef* policy,
                                const metadata::PolicyDef* operator_policy);
/// The same as JSON text, for listings; "" when there is none.
std::string effective_policy_definition(const AppliedPolicies& policies);

/// Arguments and policies together. Which counts where both say something is in the row of the argument
/// (cluster/metadata/argument_table.h): of numeric limits the lower, of most words the argument.
QueueSettings effective_settings(const metadata::QueueDef& queue,
                                 const metadata::PolicyDef* policy,
                                 const metadata::PolicyDef* operator_policy);
inline QueueSettings effective_settings(const metadata::QueueDef& queue,
                                        const AppliedPolicies& policies) {
  return effective_settings(queue, policies.policy, policies.operator_policy);
}

/// Where messages go that an exchange cannot route: argument, else policy.
std::optional<std::string> effective_alternate_exchange(const metadata::ExchangeDef& exchange,
                                                        const AppliedPolicies& policies);

/// The number that the policies have under a key that no queue argument stands for.
std::optional<std::int64_t> policy_number(const AppliedPolicies& policies, std::string_view key);

/// How many copies of a queue are wanted and where; old ha-* policies are read as such wishes.
struct CopyWishes {
  std::optional<int> copies;       ///< nothing = the cluster's default
  bool on_all_nodes{false};        ///< ha-mode all
  std::vector<std::string> nodes;  ///< ha-mode nodes: display names
  std::string leader_locator;      ///< "" = client-local
  std::string confirm_after;       ///< "" = majority-disc
  std::size_t min_confirm_discs{0};  ///< 0 = the node's setting
  bool initial{false};             ///< a policy says `copies` only of queues that are new
  std::string placement_tag{};     ///< the node tag over whose values the copies are spread; "" = zones
  bool operator==(const CopyWishes&) const = default;
};
/// The word for where the queue is to live: argument, else policy; "" when neither says.
std::string queue_locator(const metadata::QueueDef& queue, const AppliedPolicies& policies);
CopyWishes effective_copies(const metadata::QueueDef& queue, const AppliedPolicies& policies);

StreamRetention effective_retention(const metadata::QueueDef& queue,
                                    const AppliedPolicies& policies);

}  // namespace warren::broker
