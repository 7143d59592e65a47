#include "node/config/legacy_listener.h"

#include <fmt/core.h>

#include <map>
#include <utility>

namespace warren::config {

Result<std::vector<UnreadSetting>> legacy_listener_settings(
    const Config& config, const std::vector<UnreadSetting>& tls_options) {
  std::map<std::string, Entry> given;
  for (Entry& entry : config.entries())
    if (entry.key.starts_with("management.") && entry.origin.kind != OriginKind::default_value)
      given[entry.key] = entry;
  const bool tls = config.get_bool("management.listener.ssl");
  if (!tls_options.empty() && !config.is_given("management.listener.ssl"))
    return make_error(Errc::invalid_argument,
                      fmt::format("{}: {} needs management.listener.ssl = true",
                                  tls_options.front().origin.text(), tls_options.front().key));
  const std::string prefix = tls ? "management.ssl." : "management.tcp.";
  std::vector<UnreadSetting> out;
  for (const auto& [old_key, name] :
       {std::pair{"management.listener.port", "port"}, std::pair{"management.listener.ip", "ip"}})
    if (const auto found = given.find(old_key); found != given.end())
      out.push_back({prefix + name, found->second.text, found->second.origin});
  if (tls && !given.contains("management.listener.port") && !given.contains("management.ssl.port"))
    out.push_back({"management.ssl.port", "15672", given["management.listener.ssl"].origin});
  for (const UnreadSetting& option : tls_options)
    if (tls)
      out.push_back(
          {prefix + option.key.substr(kLegacyTlsPrefix.size()), option.value, option.origin});
  std::vector<UnreadSetting> missing;
  for (UnreadSetting& setting : out) {
    const auto current = given.find(setting.key);
    if (current == given.end())
      missing.push_back(std::move(setting));
    else if (current->second.text != setting.value && setting.key != "management.tcp.port")
      return make_error(
          Errc::invalid_argument,
          fmt::format("{}: management.listener.* contradicts {} ({}). Keep only {}*",
                      setting.origin.text(), setting.key, current->second.origin.text(), prefix));
  }
  return missing;
}

}  // namespace warren::config
