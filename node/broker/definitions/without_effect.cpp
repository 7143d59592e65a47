#include "node/broker/definitions/without_effect.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <utility>

#include "node/broker/definitions/federation_checks.h"
#include "node/broker/definitions/json_values.h"
#include "node/broker/policies/policy_definition.h"
#include "node/shovel/definition.h"

namespace warren::broker {

namespace {

constexpr std::size_t kLinesMax = 20;

constexpr std::pair<std::string_view, std::string_view> kComponents[] = {
    {"federation", "links identify themselves by the cluster's name"},
};

/// Other brokers' definitions may have shovels that cannot run here.
std::string line_about_shovel(const metadata::ParameterDef& parameter) {
  const auto value = parse_json(parameter.value);
  if (!value) return {};
  const auto faults = shovel::faults_of(parameter.name, *value);
  if (faults.empty()) return {};
  return fmt::format("shovel '{}' cannot run: {}", parameter.name, fmt::join(faults, "; "));
}

std::string line_about_upstream(const metadata::ParameterDef& parameter) {
  const auto value = parse_json(parameter.value);
  if (!value) return {};
  const auto faults = federation_faults(parameter, *value);
  if (faults.empty()) return {};
  return fmt::format("{} '{}' cannot be used: {}", parameter.component, parameter.name,
                     fmt::join(faults, "; "));
}

std::string line_about(const metadata::ParameterDef& parameter) {
  if (is_federation_component(parameter.component)) return line_about_upstream(parameter);
  if (parameter.component == shovel::kComponent) return line_about_shovel(parameter);
  const std::string_view why = missing_for(parameter.component);
  if (why.empty()) return {};
  return fmt::format("{} '{}' is kept without effect: in this release {}", parameter.component,
                     parameter.name, why);
}

/// Values that ask for less than a majority of discs are accepted, but still wait for that
/// majority.
std::string line_about_confirms(std::string_view after) {
  if (after != "leader" && after != "majority-memory") return {};
  return fmt::format(
      "confirm-after '{}' means majority-disc: a message is confirmed when a majority of the "
      "copies has it on disc",
      after);
}

/// Returns a warning if the policy's keys exclude every queue type that its apply-to names.
std::string line_about_queue_types(const metadata::PolicyDef& policy,
                                   const PolicyDefinition& definition) {
  std::vector<std::string> reasons;
  for (const metadata::QueueType type : kQueueTypes) {
    if (!targets_queues(policy, type)) continue;
    const auto keys = unsupported_keys(definition, type, policy.limits_classic_queues);
    if (keys.empty()) return {};
    reasons.push_back(fmt::format("{} queues do not support {}", metadata::queue_type_name(type),
                                  fmt::join(keys, ", ")));
  }
  if (reasons.empty()) return {};
  return fmt::format("it applies to no queue, because {}", fmt::join(reasons, ", and "));
}

std::string line_about(const metadata::PolicyDef& policy) {
  const auto definition = parse_policy_definition(policy.definition, policy.is_operator);
  if (!definition) return {};
  std::vector<std::string_view> keys;
  std::vector<std::string> lines;
  for (const auto& entry : *definition) {
    const std::string_view key(entry.key());
    if (key == "x-message-deduplication" && policy.apply_to == "exchanges") keys.push_back(key);
    if (key == "confirm-after" && entry.value().is_string())
      if (std::string line = line_about_confirms(entry.value().get_string()); !line.empty())
        lines.push_back(std::move(line));
  }
  if (!keys.empty())
    lines.push_back(fmt::format("{} {} no effect in this release", fmt::join(keys, ", "),
                                keys.size() == 1 ? "has" : "have"));
  if (const auto valid = check_upstream_pattern(policy); !valid)
    lines.push_back(valid.error().text);
  if (std::string line = line_about_queue_types(policy, *definition); !line.empty())
    lines.push_back(std::move(line));
  if (lines.empty()) return {};
  return fmt::format("policy '{}': {}", policy.name, fmt::join(lines, "; "));
}

}  // namespace

std::string_view missing_for(std::string_view component) {
  for (const auto& [name, why] : kComponents)
    if (name == component) return why;
  return {};
}

std::vector<std::string> without_effect(std::span<const metadata::Command> commands) {
  std::vector<std::string> lines;
  std::size_t more = 0;
  for (const auto& command : commands) {
    std::string line;
    if (const auto* policy = std::get_if<metadata::PutPolicy>(&command))
      line = line_about(policy->def);
    if (const auto* parameter = std::get_if<metadata::PutParameter>(&command))
      line = line_about(parameter->def);
    if (line.empty()) continue;
    if (lines.size() < kLinesMax)
      lines.push_back(std::move(line));
    else
      ++more;
  }
  if (more > 0)
    lines.push_back(fmt::format("{} more policies and parameters have no effect", more));
  return lines;
}

}  // namespace warren::broker
