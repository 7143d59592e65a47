#include "node/broker/alteration/idle_values.h"

#include <fmt/format.h>

#include <string_view>
#include <tuple>

#include "base/table_json.h"
#include "cluster/metadata/argument_table.h"
#include "cluster/metadata/equivalence.h"
#include "node/broker/obeyed_settings.h"
#include "node/broker/policies/queue_arguments.h"

namespace warren::broker {

namespace {

/// A declaration may give these arguments any value. Returns null if the queue can read it.
const char* expected_instead(std::string_view name, const FieldTable& arguments) {
  const auto number = integer_argument(arguments, name);
  if (name == "x-delivery-limit" && !number) return "an integer";
  if (name == "x-consumer-timeout" && number.value_or(0) <= 0)
    return "a number of milliseconds above 0";
  if (name == "x-quorum-target-group-size" && number.value_or(0) <= 0) return "an integer above 0";
  if (name == "x-member-placement-tag" && text_argument(arguments, name).value_or("").empty())
    return "the name of a node tag";
  return nullptr;
}

/// Returns null if the queue has the settings on which the argument depends.
const char* missing_companion(std::string_view name, const metadata::QueueDef& def,
                              const QueueSettings& settings) {
  const auto word = text_argument(def.arguments, name);
  if (name.starts_with("x-delayed-retry-") && !settings.retry && word != "disabled")
    return "x-delayed-retry-type and an x-delayed-retry-min above 0";
  if (name == "x-deduplication-header" && !settings.deduplicates) return "x-message-deduplication";
  if (name == "x-overflow" && !settings.max_length && !settings.max_length_bytes)
    return "a length limit";
  if (name == "x-dead-letter-strategy" && word == "at-least-once" &&
      !settings.dead_letter_at_least_once)
    return "a dead letter exchange and, for a quorum queue, the overflow reject-publish";
  if (name == "x-requeue-to" && word == "back" && settings.grouping)
    return "a queue without message groups";
  const bool concerns_copies =
      name == "x-replicas" || name.ends_with("-group-size") || name == "x-member-placement-tag";
  return concerns_copies && !def.moves() ? "a durable queue that can have copies" : nullptr;
}

std::string policy_as_source(const metadata::PolicyDef& policy) {
  return fmt::format("the {}policy '{}'", policy.is_operator ? "operator " : "", policy.name);
}

/// The source of a value that applies in place of the argument; "" if there is none.
std::string overriding_source(const metadata::QueueArgument& row, const QueueWithPolicies& queue,
                              const metadata::Catalogue& catalogue) {
  const auto obeyed = [&](const metadata::QueueDef& def) {
    return std::tuple(active_settings(catalogue, def, queue.policies),
                      effective_copies(def, queue.policies));
  };
  metadata::QueueDef without = queue.def, alone;
  without.arguments.erase(row.name);
  if (obeyed(without) != obeyed(queue.def)) return "";
  alone.type = queue.def.type;
  alone.arguments.set(std::string(row.name), *queue.def.arguments.find(row.name));
  const metadata::PolicyDef* bounds = queue.policies.operator_policy;
  if (const auto wished = effective_copies(alone, {}).copies) {
    if (wished == effective_copies(queue.def, queue.policies).copies) return "";
    return wished != effective_copies(alone, {nullptr, bounds}).copies
               ? policy_as_source(*bounds)
               : "another argument for the number of copies";
  }
  const PolicyDefinition merged = merge_policies(queue.policies.policy, bounds),
                         operators = merge_policies(nullptr, bounds);
  const boost::json::value* theirs = merged.if_contains(row.policy.name);
  // A policy that gives the same value overrides nothing.
  if (theirs == nullptr || *theirs == table_to_json(alone.arguments).at(row.name)) return "";
  if (const auto* bound = operators.if_contains(row.policy.name); bound && *bound == *theirs)
    return policy_as_source(*bounds);
  const bool yields = row.decides[alone.type] != metadata::Decides::argument;
  return yields && queue.policies.policy != nullptr ? policy_as_source(*queue.policies.policy) : "";
}

}  // namespace

std::optional<IdleValue> find_idle_value(const std::string& name, const QueueWithPolicies& queue,
                                         const metadata::Catalogue& catalogue) {
  const metadata::QueueDef& def = queue.def;
  const metadata::QueueArgument* row = metadata::find_queue_argument(name);
  if (row == nullptr)
    return IdleValue{fmt::format("The argument {} is unknown, and has no effect.", name),
                     "Check its spelling.", !name.starts_with("x-")};
  if (const char* expected = expected_instead(name, def.arguments))
    return IdleValue{fmt::format("The value of {} has no effect.", name),
                     fmt::format("Give {}, or remove the argument.", expected)};
  const bool is_declared = is_compared(*row, def.type);
  if (row->decides[def.type] == metadata::Decides::nobody)
    return IdleValue{fmt::format("The argument {} has no effect.", name), "Leave it out.",
                     is_declared};
  if (const char* companion =
          missing_companion(name, def, active_settings(catalogue, def, queue.policies)))
    return IdleValue{
        fmt::format("The argument {} has no effect, because it needs {}.", name, companion),
        "Make both changes in one step, or leave the argument out.", is_declared};
  if (const std::string source = overriding_source(*row, queue, catalogue); !source.empty())
    return IdleValue{
        fmt::format("The value of {} has no effect, because {} overrides it.", name, source),
        fmt::format("Change {} first.", source), is_declared};
  return std::nullopt;
}

}  // namespace warren::broker
