#include "node/broker/policies/policy_definition.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <cmath>
#include <optional>
#include <string_view>
#include <vector>

#include "base/json_text.h"
#include "base/lenient_values.h"
#include "cluster/metadata/argument_table.h"
#include "node/access/patterns.h"
#include "node/broker/policies/policy_keys.h"
#include "node/broker/policies/policy_targets.h"
#include "node/message/group_key.h"
#include "node/queues/stream/stream_start.h"

namespace warren::broker {

namespace {

namespace table = metadata::table;
using boost::json::value;
using metadata::kClassic;
using metadata::kEvery;
using metadata::kNotStream;
using metadata::Operators;
using metadata::PolicyKey;
using metadata::QueueType;
using metadata::Values;
using Kind = Values::Kind;

bool is_number(const Values& values, const value& v) {
  if (v.if_int64() != nullptr && *v.if_int64() < 0) return values.kind == Kind::integer;
  if (v.if_int64() == nullptr && v.if_uint64() == nullptr) return false;
  const auto number = v.to_number<std::uint64_t>();
  return number >= values.least && number <= values.most;
}

bool is_text(const value& v) { return v.if_string() != nullptr; }

bool accepts(const Values& values, const value& v) {
  switch (values.kind) {
    case Kind::any: return true;
    case Kind::boolean: return v.is_bool();
    case Kind::integer:
    case Kind::not_negative:
    case Kind::positive: return is_number(values, v);
    case Kind::rate:
      return v.is_number() && std::isfinite(v.to_number<double>()) && v.to_number<double>() > 0;
    case Kind::text: return is_text(v) && v.get_string().size() <= values.most;
    case Kind::word:
      return is_text(v) && std::ranges::count(values.words, std::string_view(v.get_string())) > 0;
    case Kind::group_by: return is_text(v) && parse_group_by(v.get_string()).has_value();
    case Kind::age: return is_text(v) && parse_max_age_ms(v.get_string()).has_value();
  }
  return false;
}

constexpr std::string_view kHaModes[] = {"all", "exactly", "nodes"};
constexpr std::string_view kSyncModes[] = {"manual", "automatic"};
constexpr std::string_view kPromotions[] = {"always", "when-synced"};
constexpr std::string_view kPersistences[] = {"memory", "disk"};
constexpr Values kRate{Kind::rate};
using table::or_text;

/// The policy keys without a corresponding queue argument. All other keys are in the argument
/// table.
constexpr PolicyKey kKeys[] = {
    {"alternate-exchange", kEvery, table::kShortText, "alternate exchange name"},
    {"ha-mode", kClassic, table::one_of(kHaModes), "ha-mode value", Operators::decide},
    {"ha-params", kClassic, table::kAny, "ha-params value", Operators::decide},
    {"ha-sync-mode", kClassic, table::one_of(kSyncModes), "ha-sync-mode (manual or automatic)",
     Operators::decide},
    {"ha-sync-batch-size", kClassic, table::kSize, "ha-sync-batch-size (above 0)",
     Operators::decide},
    {"ha-promote-on-shutdown", kClassic, table::one_of(kPromotions),
     "ha-promote-on-shutdown (always or when-synced)", Operators::decide},
    {"ha-promote-on-failure", kClassic, table::one_of(kPromotions),
     "ha-promote-on-failure (always or when-synced)", Operators::decide},
    {"stream-filter-size-bytes", kEvery, table::number(Kind::positive, 16, 255),
     "filter size. Valid range is 16-255"},
    {"consumer-disconnected-timeout", kEvery, or_text(table::kCount), "consumer disconnected timeout"},
    // For exchanges that deduplicate; check_cache() looks at the two numbers.
    {"x-cache-size", kEvery, table::kAny, "cache size"},
    {"x-cache-ttl", kEvery, table::kAny, "cache TTL"},
    {"x-cache-persistence", kEvery, table::one_of(kPersistences), "cache persistence"},
    {"federation-upstream", kEvery, table::kText, "federation upstream name"},
    {"federation-upstream-set", kEvery, table::kText, "federation upstream set name"},
    {"federation-upstream-pattern", kEvery, table::kText, "federation upstream pattern"},
    {"confirm-after", kEvery, table::one_of(kConfirmClasses), "confirm-after value",
     Operators::decide},
    {"min-confirm-discs", kEvery, or_text(table::number(Kind::positive, 1, 7)), "number of discs (1 to 7)",
     Operators::decide},
    {"max-delivery-rate", kNotStream, or_text(kRate), "number of deliveries a second above 0",
     Operators::lower},
    {"max-unacked", kNotStream, or_text(table::kSize), "whole number of messages above 0", Operators::lower},
    {"protected", kEvery, table::kSwitch, "protection (true or false)", Operators::decide},
    {"stuck-after", kEvery, or_text(table::kCount), "number of milliseconds", Operators::decide},
};

const PolicyKey* find_key(std::string_view name) {
  if (name.empty()) return nullptr;  // arguments without a policy key have an empty name
  for (const PolicyKey& key : kKeys)
    if (key.name == name) return &key;
  for (const metadata::QueueArgument& row : metadata::queue_arguments())
    if (row.policy.name == name) return &row.policy;
  return nullptr;
}

/// The number or switch that the value spells, if it is a text and the key takes such texts.
std::optional<value> value_in_text(const PolicyKey& key, const value& v) {
  constexpr std::size_t kLongest = 32;
  if (!v.is_string() || !key.values.also_as_text) return std::nullopt;
  const std::string_view text = v.get_string();
  if (text.size() > kLongest || text.find_first_of(" \t\r\n") != text.npos) return std::nullopt;
  boost::system::error_code error;
  value spelled = boost::json::parse(text, error);
  if (error || !(spelled.is_number() || spelled.is_bool())) return std::nullopt;
  return spelled;
}

Error refused(std::string text) { return make_error(Errc::invalid_argument, std::move(text)); }

/// ha-params must match ha-mode, and no ha-* key is allowed without ha-mode.
Result<void> check_mirroring(const PolicyDefinition& definition) {
  const value* mode = definition.if_contains("ha-mode");
  const value* params = definition.if_contains("ha-params");
  if (mode == nullptr) {
    for (const auto& [name, unused] : definition)
      if (std::string_view(name).starts_with("ha-"))
        return refused(
            "ha-mode must be specified to specify ha-params, ha-sync-mode or "
            "ha-promote-on-shutdown");
    return {};
  }
  const std::string_view word = mode->get_string();
  if (word == "all" && params != nullptr)
    return refused("ha-mode=\"all\" does not take parameters");
  if (word == "exactly" && (params == nullptr || !accepts(table::kSize, *params)))
    return refused(fmt::format("ha-mode=\"exactly\" takes an integer, {} given",
                               params == nullptr ? "none" : boost::json::serialize(*params)));
  if (word == "nodes") {
    const auto* list = params == nullptr ? nullptr : params->if_array();
    if (list == nullptr) return refused("ha-mode=\"nodes\" takes a list of node names");
    if (list->empty()) return refused("ha-mode=\"nodes\" list must be non-empty");
    if (!std::all_of(list->begin(), list->end(), is_text))
      return refused("ha-mode=\"nodes\" takes a list of node names");
  }
  return {};
}

/// The deduplication plugin takes its numbers as text, too.
Result<void> check_cache(const PolicyDefinition& definition) {
  for (const char* name : {"x-cache-size", "x-cache-ttl"})
    if (const value* v = definition.if_contains(name); v && lenient_integer(*v).value_or(0) < 1)
      return refused(fmt::format("{} is not a valid {} ({})", boost::json::serialize(*v),
                                 find_key(name)->noun, name));
  return {};
}

/// A key with its value as RabbitMQ prints it: {<<"key">>,<<"text">>}.
std::string erlang_entry(std::string_view name, const value& v) {
  constexpr std::size_t kShownBytes = 200;
  const std::string shown = boost::json::serialize(v).substr(0, kShownBytes);
  return fmt::format("{{<<\"{}\">>,{}}}", name.substr(0, kShownBytes),
                     v.is_string() ? "<<" + shown + ">>" : shown);
}

Result<void> check_federation(const PolicyDefinition& definition) {
  int found = 0;
  for (const auto& [name, unused] : definition)
    found += std::string_view(name).starts_with("federation-upstream") ? 1 : 0;
  if (found < 2) return {};
  return refused(
      "cannot specify federation-upstream, federation-upstream-set or "
      "federation-upstream-pattern together");
}

Result<void> check_grouping(const PolicyDefinition& definition) {
  const bool groups = definition.contains("group-by");
  if (!groups && definition.contains("group-window"))
    return refused("group-window needs group-by in the same policy");
  if (const value* end = definition.if_contains("requeue-to"); groups && end != nullptr && end->get_string() == "back")
    return refused("requeue-to 'back' would break the order that group-by keeps");
  return {};
}

}  // namespace

Result<PolicyDefinition> parse_policy_definition(std::string_view json, bool is_operator) {
  boost::system::error_code error;
  value parsed = boost::json::parse({json.data(), json.size()}, error);
  if (error) return refused(fmt::format("policy definition is not JSON: {}", error.message()));
  auto* object = parsed.if_object();
  if (object == nullptr) return refused("policy definition is not a JSON object");
  if (object->empty()) return refused("no policy provided");
  std::vector<std::string> unknown;
  for (const auto& [name, v] : *object) {
    const PolicyKey* key = find_key({name.data(), name.size()});
    if (key == nullptr || (is_operator && key->operators == Operators::refused))
      unknown.push_back(erlang_entry({name.data(), name.size()}, v));
  }
  if (!unknown.empty())
    return refused(fmt::format("[{}] are not recognised policy settings{}", fmt::join(unknown, ","),
                               is_operator ? " for an operator policy" : ""));
  for (auto& [name, v] : *object) {
    const PolicyKey* key = find_key({name.data(), name.size()});
    const std::optional<value> spelled = value_in_text(*key, v);
    if (!accepts(key->values, spelled ? *spelled : v))
      return refused(fmt::format("{} is not a valid {} ({})", warren::json_text(v), key->noun,
                                 key->name));
    if (spelled) v = *spelled;
  }
  if (auto ok = check_mirroring(*object); !ok) return ok.error();
  if (auto ok = check_cache(*object); !ok) return ok.error();
  if (auto ok = check_federation(*object); !ok) return ok.error();
  if (auto ok = check_grouping(*object); !ok) return ok.error();
  return std::move(*object);
}

Result<void> validate_policy(const metadata::PolicyDef& policy) {
  if (policy.name.empty()) return refused("a policy needs a name");
  if (auto ok = access::check_pattern(policy.pattern); !ok)
    return refused("pattern should be a regular expression but is invalid: " + ok.error().text);
  if (std::ranges::count(kPolicyTargets, policy.apply_to) == 0)
    return refused(fmt::format("apply-to '{}' unrecognised; should be one of: {}", policy.apply_to,
                               fmt::join(kPolicyTargets, ", ")));
  if (auto definition = parse_policy_definition(policy.definition, policy.is_operator); !definition)
    return definition.error();
  return {};
}

std::vector<std::string_view> unsupported_keys(const PolicyDefinition& definition, QueueType type,
                                               bool limits_classic_queues) {
  const bool lacks_limit = type == QueueType::classic && !limits_classic_queues;
  std::vector<std::string_view> names;
  for (const auto& [name, unused] : definition)
    if (const PolicyKey* key = find_key({name.data(), name.size()});
        key && (!includes(key->types, type) || (lacks_limit && name == "delivery-limit")))
      names.emplace_back(name.data(), name.size());
  return names;
}

bool suits_queue_type(const PolicyDefinition& definition, QueueType type, bool limits_classic_queues) {
  return unsupported_keys(definition, type, limits_classic_queues).empty();
}

bool targets_queues(const metadata::PolicyDef& policy, QueueType type) {
  const std::string& to = policy.apply_to;
  if (to.empty() || to == "all" || to == "queues") return true;
  switch (type) {
    case QueueType::classic: return to == "classic_queues";
    case QueueType::quorum: return to == "quorum_queues";
    case QueueType::stream: return to == "streams";
  }
  return false;
}

bool targets_exchanges(const metadata::PolicyDef& policy) {
  return policy.apply_to.empty() || policy.apply_to == "all" || policy.apply_to == "exchanges";
}

std::vector<const PolicyKey*> policy_keys() {
  std::vector<const PolicyKey*> keys;
  for (const metadata::QueueArgument& row : metadata::queue_arguments())
    if (!row.policy.name.empty()) keys.push_back(&row.policy);
  for (const PolicyKey& key : kKeys) keys.push_back(&key);
  return keys;
}

bool is_limit_key(std::string_view key) {
  const PolicyKey* found = find_key(key);
  return found != nullptr && found->operators == Operators::lower;
}

}  // namespace warren::broker
