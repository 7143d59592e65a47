#include "node/runtime/shared_settings.h"

#include <string_view>
#include <variant>
#include <vector>

#include "base/encoding.h"
#include "cluster/transport/auth/crypto.h"
#include "node/config/formats/values.h"

namespace warren::server {

namespace {

std::vector<const config::OptionSpec*> shared_options() {
  std::vector<const config::OptionSpec*> all;
  for (const config::OptionGroup& group : config::option_groups())
    for (const config::OptionSpec& spec : *group.options)
      if (spec.scope == config::OptionScope::cluster && spec.state == config::OptionState::active)
        all.push_back(&spec);
  return all;
}

config::OptionValue option_value(const config::Config& from, const config::OptionSpec& spec) {
  using enum config::OptionType;
  if (!from.has_value(spec.key)) return {};
  if (spec.type == boolean) return from.get_bool(spec.key);
  if (spec.type == decimal) return from.get_decimal(spec.key);
  if (spec.type == integer || spec.type == size || spec.type == duration)
    return from.get_int(spec.key);
  return from.get_string(spec.key);
}

std::string canonical_text(const config::OptionValue& value) {
  if (const auto* flag = std::get_if<bool>(&value)) return *flag ? "true" : "false";
  if (const auto* fraction = std::get_if<double>(&value)) return std::to_string(*fraction);
  if (const auto* number = std::get_if<std::int64_t>(&value))
    return *number == config::kInfinity ? "infinity" : std::to_string(*number);
  const auto* text = std::get_if<std::string>(&value);
  return text != nullptr ? *text : std::string();
}

/// `values` has the concrete keys of `spec`. Requires: a plain option has exactly one.
std::string comparable_text(const config::OptionSpec& spec, const SettingValues& values,
                            const std::string& salt) {
  if (!is_compared_by_digest(spec)) return values.begin()->second;
  std::string lines;
  for (const auto& [key, value] : values) lines.append(key).append("=").append(value).append("\n");
  return lines.empty() ? lines : to_hex(transport::hmac_sha256(salt, lines));
}

}  // namespace

bool is_compared_by_digest(const config::OptionSpec& spec) {
  return spec.wildcard() || spec.secret;
}

SettingValues shared_settings(const config::Config& from, const std::string& salt) {
  SettingValues all;
  for (const config::OptionSpec* spec : shared_options()) {
    SettingValues values;
    if (spec->wildcard()) {
      for (const auto& [name, entry] : from.get_all(spec->key))
        values[entry.key] = canonical_text(entry.value);
    } else {
      values[spec->key] = canonical_text(option_value(from, *spec));
    }
    all[spec->key] = comparable_text(*spec, values, salt);
  }
  return all;
}

}  // namespace warren::server
