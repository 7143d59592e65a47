#pragma once
// The definition of a policy: a JSON object of known keys. Parsing and validation; pure.

#include "base/result.h"
#include "cluster/metadata/catalogue.h"

#include <boost/json/object.hpp>

#include <string>
#include <string_view>
#include <vector>

namespace warren::broker {

/// When a message is confirmed: as a policy says (confirm-after), or the message itself (x-confirm-after).
inline constexpr std::string_view kConfirmClasses[] = {"leader", "majority-memory", "majority-disc", "all-disc"};

using PolicyDefinition = boost::json::object;

/// Parses and checks a definition. A number or a switch that was given as a text is returned as a
/// number or a switch.
/// Errors: invalid_argument naming each unknown key, or the key whose value is wrong.
Result<PolicyDefinition> parse_policy_definition(std::string_view json, bool is_operator);

/// Checks name, pattern, apply_to and definition of a policy before it becomes a command.
/// Errors: invalid_argument, with a text for people.
Result<void> validate_policy(const metadata::PolicyDef& policy);

/// False when the definition holds a key that queues of this type do not know: such a policy does
/// not apply to them at all. The last parameter is PolicyDef::limits_classic_queues.
bool suits_queue_type(const PolicyDefinition& definition, metadata::QueueType type,
                      bool limits_classic_queues = true);
/// Those keys. The views point into the definition.
std::vector<std::string_view> unsupported_keys(const PolicyDefinition& definition,
                                               metadata::QueueType type,
                                               bool limits_classic_queues = true);

inline constexpr metadata::QueueType kQueueTypes[] = {
    metadata::QueueType::classic, metadata::QueueType::quorum, metadata::QueueType::stream};
/// Whether the policy's apply-to includes queues of this type, or exchanges.
bool targets_queues(const metadata::PolicyDef& policy, metadata::QueueType type);
bool targets_exchanges(const metadata::PolicyDef& policy);

/// How two values of one key become one: the lower limit wins.
bool is_limit_key(std::string_view key);

}  // namespace warren::broker
