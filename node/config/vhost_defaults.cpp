#include "node/config/vhost_defaults.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <string_view>
#include <utility>

#include "node/config/config.h"
#include "node/config/formats/values.h"

namespace warren::config {

namespace {

constexpr std::string_view kDefaultUserRow = "default_users.$name.$name";
constexpr std::string_view kDefaultPolicyRow = "default_policies.operator.$name.$name";
constexpr std::string_view kDefaultClassicRow = "default_policies.operator.$name.$name.$name";

/// Returns the name of the user or the policy, and the rest of the key.
std::pair<std::string, std::string> name_and_property(const Entry& entry) {
  const std::string_view key =
      std::string_view(entry.key).substr(std::string_view(entry.spec->key).find('$'));
  std::string name;
  std::size_t at = 0;
  for (; at < key.size() && key[at] != '.'; ++at) {
    if (key.substr(at).starts_with("\\.")) ++at;
    name += key[at];
  }
  return {name, std::string(key.substr(std::min(at + 1, key.size())))};
}

std::string* text_property(DefaultUserSettings& user, std::string_view property) {
  if (property == "vhost_pattern") return &user.vhost_pattern;
  if (property == "password") return &user.password;
  if (property == "configure") return &user.configure;
  if (property == "write") return &user.write;
  return property == "read" ? &user.read : nullptr;
}

std::string* text_property(DefaultPolicySettings& policy, std::string_view property) {
  if (property == "vhost_pattern") return &policy.vhost_pattern;
  if (property == "queue_pattern") return &policy.queue_pattern;
  return property == "apply_to" ? &policy.apply_to : nullptr;
}

Result<std::string> json_number_of(const Result<std::int64_t>& number) {
  if (!number) return number.error();
  return std::to_string(*number);
}

/// Returns the value of a key of the policy's definition as JSON.
Result<std::string> default_policy_value(std::string_view property, const std::string& text) {
  if (property == "expires" || property == "message_ttl")
    return json_number_of(parse_duration(text, "ms"));
  if (property == "max_length_bytes" || property == "max_in_memory_bytes")
    return json_number_of(parse_size(text));
  if (property == "max_length" || property == "max_in_memory_length" ||
      property == "delivery_limit" || property == "classic_queues.queue_version")
    return json_number_of(parse_integer(text));
  const bool is_word =
      property == "classic_queues.ha_mode" || property == "classic_queues.ha_sync_mode";
  if (!is_word && property != "classic_queues.ha_params")
    return make_error(Errc::invalid_argument,
                      "a default policy has vhost_pattern, queue_pattern, apply_to, expires, "
                      "message_ttl, max_length, max_length_bytes, max_in_memory_length, "
                      "max_in_memory_bytes, delivery_limit, and under classic_queues ha_mode, "
                      "ha_params, ha_sync_mode and queue_version");
  if (text.find_first_of("\"\\") != std::string::npos)
    return make_error(Errc::invalid_argument, "the value must not contain a quote or a backslash");
  if (is_word) return fmt::format("\"{}\"", text);
  if (const auto count = parse_integer(text)) return std::to_string(*count);
  std::string nodes;
  for (const std::string& node : split_list(text, ','))
    nodes += fmt::format("{}\"{}\"", nodes.empty() ? "" : ",", node);
  return "[" + nodes + "]";
}

template <class Settings>
std::vector<Settings> values_by_name(std::map<std::string, Settings> named) {
  std::vector<Settings> out;
  out.reserve(named.size());
  for (auto& [name, settings] : named) out.push_back(std::move(settings));
  return out;
}

}  // namespace

std::string fault_of_vhost_default(const Entry& entry) {
  const std::string_view row = entry.spec->key;
  if (row != kDefaultUserRow && row != kDefaultPolicyRow && row != kDefaultClassicRow) return {};
  const std::string property = name_and_property(entry).second;
  if (row == kDefaultUserRow) {
    DefaultUserSettings user;
    if (property == "tags" || text_property(user, property) != nullptr) return {};
    return "a default user has vhost_pattern, password, tags, configure, write and read";
  }
  if (DefaultPolicySettings policy; text_property(policy, property) != nullptr) return {};
  const auto value = default_policy_value(property, entry.text);
  return value ? std::string() : value.error().text;
}

std::vector<DefaultUserSettings> default_users_of(const Config& config) {
  std::map<std::string, DefaultUserSettings> users;
  for (const auto& [key, entry] : config.get_all("default_users.$name.$name")) {
    const auto [name, property] = name_and_property(entry);
    DefaultUserSettings& user = users.try_emplace(name, DefaultUserSettings{name}).first->second;
    if (std::string* text = text_property(user, property))
      *text = entry.text;
    else
      user.tags = split_list(entry.text, ',');
  }
  return values_by_name(std::move(users));
}

std::vector<DefaultPolicySettings> default_policies_of(const Config& config) {
  std::map<std::string, DefaultPolicySettings> policies;
  for (const std::string_view row : {kDefaultPolicyRow, kDefaultClassicRow})
    for (const auto& [key, entry] : config.get_all(row)) {
      const auto [name, property] = name_and_property(entry);
      auto& policy = policies.try_emplace(name, DefaultPolicySettings{name}).first->second;
      if (std::string* text = text_property(policy, property)) {
        *text = entry.text;
      } else if (const auto value = default_policy_value(property, entry.text)) {
        std::string policy_key = property.substr(property.find('.') + 1);
        std::ranges::replace(policy_key, '_', '-');
        policy.definition +=
            fmt::format("{}\"{}\":{}", policy.definition.empty() ? "" : ",", policy_key, *value);
      }
    }
  for (auto& [name, policy] : policies) policy.definition = "{" + policy.definition + "}";
  return values_by_name(std::move(policies));
}

}  // namespace warren::config
