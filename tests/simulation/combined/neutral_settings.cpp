#include "tests/simulation/combined/neutral_settings.h"

#include <boost/json/parse.hpp>
#include <map>
#include <optional>

#include "cluster/metadata/argument_table.h"
#include "node/broker/policies/policy_keys.h"
#include "tests/simulation/combined/queue_versions.h"

namespace warren::simulation::combined {
namespace {

constexpr std::string_view kAnyWordOfRow = "[]";

/// The values of each setting as a JSON array. The name of an argument stands for its policy key
/// too. A limit has a value that no run reaches.
const std::map<std::string_view, std::string_view>& neutral_values() {
  static const std::map<std::string_view, std::string_view> values{
      {"x-dead-letter-strategy", kAnyWordOfRow},
      {"x-max-length-bytes", "[1000000000]"},
      {"x-max-in-memory-length", "[0, 3]"},
      {"x-max-in-memory-bytes", "[0, 5000]"},
      {"x-queue-mode", kAnyWordOfRow},
      {"x-queue-version", "[1, 2]"},
      {"x-quorum-initial-group-size", "[1, 3, 5]"},
      {"x-max-age", R"(["1D"])"},
      {"x-stream-max-segment-size-bytes", "[10000]"},
      {"x-initial-cluster-size", "[1, 3, 5]"},
      {"x-queue-leader-locator", kAnyWordOfRow},
      {"x-queue-master-locator", kAnyWordOfRow},
      {"x-requeue-to", kAnyWordOfRow},
      {"x-consumer-timeout", "[3600000]"},
      {"x-replicas", "[1, 3, 5]"},
      {"x-quorum-target-group-size", "[3, 5]"},
      {"x-member-placement-tag", R"(["zone"])"},
      {"ha-mode", R"(["all", "exactly"])"},
      {"ha-sync-mode", kAnyWordOfRow},
      {"ha-sync-batch-size", "[1, 100]"},
      {"ha-promote-on-shutdown", kAnyWordOfRow},
      {"ha-promote-on-failure", kAnyWordOfRow},
      {"stream-filter-size-bytes", "[16, 255]"},
      {"consumer-disconnected-timeout", "[15000]"},
      {"confirm-after", R"(["majority-disc", "all-disc"])"},
      {"min-confirm-discs", "[1]"},
      {"stuck-after", "[1000]"},
  };
  return values;
}

/// Returns nothing for most calls, and always for a setting that is not neutral.
std::optional<boost::json::value> draw_neutral_value(Prng& prng, const Queue& queue,
                                                     std::string_view name,
                                                     const metadata::Values& accepted) {
  const auto found = neutral_values().find(name);
  if (found == neutral_values().end() || !prng.chance(1, 8)) return std::nullopt;
  if (name == "x-requeue-to" && queue.has_message_groups) return std::nullopt;  // They conflict.
  if (found->second == kAnyWordOfRow)
    return boost::json::value(accepted.words[prng.below(accepted.words.size())]);
  const boost::json::array values = boost::json::parse(found->second).as_array();
  return values[prng.below(values.size())];
}

std::string_view setting_name(const metadata::PolicyKey& key) {
  for (const metadata::QueueArgument& row : metadata::queue_arguments())
    if (row.policy.name == key.name) return row.name;
  return key.name;
}

/// A queue ignores the whole policy if one key does not suit its type.
bool suits_all_versions(const metadata::PolicyKey& key, const Queue& queue) {
  return metadata::includes(key.types, declared_type(queue.type)) &&
         (!queue.is_altered ||
          metadata::includes(key.types, declared_type(type_in_version(queue, 1))));
}

void draw_neutral_policy(Prng& prng, const Queue& queue, boost::json::object& policy) {
  for (const metadata::PolicyKey* key : broker::policy_keys()) {
    if (!suits_all_versions(*key, queue)) continue;
    const auto value = draw_neutral_value(prng, queue, setting_name(*key), key->values);
    if (!value) continue;
    policy[key->name] = *value;
    if (key->name.starts_with("ha-")) policy.emplace("ha-mode", "all");
    if (*value == "exactly") policy["ha-params"] = pick(prng, {1, 3});
  }
}

}  // namespace

void draw_neutral_settings(Prng& prng, Plan& plan) {
  for (Flow& flow : plan.flows)
    for (QueuePlan& settings : flow.queues) {
      const Queue& queue = plan.queues[settings.id];
      if (queue.type == Queue::Type::mqtt_session) continue;
      if (prng.chance(1, 3)) draw_neutral_policy(prng, queue, settings.neutral_policy);
      if (!prng.chance(1, 3)) continue;
      for (const metadata::QueueArgument& row : metadata::queue_arguments())
        if (const auto value = draw_neutral_value(prng, queue, row.name, row.values))
          settings.neutral_arguments[row.name] = *value;
    }
}

}  // namespace warren::simulation::combined
