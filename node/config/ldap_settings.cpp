#include "node/config/ldap_settings.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "node/config/config.h"
#include "node/config/formats/values.h"

namespace warren::config {

namespace {

constexpr std::int64_t kLdapThreadsMax = 256;

Error wrong_ldap_setting(std::string_view key, std::string_view why) {
  return make_error(Errc::invalid_argument, fmt::format("{}: {}", key, why));
}

std::string ldap_text_unless_none(const Config& config, std::string_view key) {
  const std::string text = config.get_string(key);
  return text == "none" ? "" : text;
}

std::optional<std::int64_t> ldap_time_limit(const Config& config, std::string_view key) {
  constexpr std::int64_t kYearMs = std::int64_t{365} * 24 * 3600 * 1000;
  const std::int64_t ms = config.get_int(key);
  return ms > kYearMs ? std::nullopt : std::optional{ms};
}

Result<void> read_ldap_account(const Config& config, const std::string& key,
                               std::optional<LdapAccount>& out) {
  const std::string dn_key = key + ".user_dn", password_key = key + ".password";
  LdapAccount account{config.get_string(dn_key), config.get_string(password_key)};
  const bool may_be_empty = config.get_bool("auth_ldap.anon_auth");
  if (config.get_string(key) == "anon") out.emplace();
  if (config.is_given(key) || (!config.is_given(dn_key) && !config.is_given(password_key)))
    return {};
  if ((account.dn.empty() || account.password.empty()) && !may_be_empty)
    return wrong_ldap_setting(
        key,
        fmt::format("an account needs both user_dn and password. For anonymous access, set {} = "
                    "anon",
                    key));
  out = std::move(account);
  return {};
}

Result<void> read_ldap_queries(const Config& config, LdapSettings& out) {
  for (const auto& [key, target] :
       {std::pair{"auth_ldap.queries.vhost_access", &out.vhost_access},
        std::pair{"auth_ldap.queries.resource_access", &out.resource_access},
        std::pair{"auth_ldap.queries.topic_access", &out.topic_access}}) {
    auto query = parse_ldap_query(config.get_string(key));
    if (!query) return wrong_ldap_setting(key, query.error().text);
    *target = std::move(*query);
  }
  auto tags = parse_ldap_tag_queries(config.get_string("auth_ldap.queries.tags"));
  if (!tags) return wrong_ldap_setting("auth_ldap.queries.tags", tags.error().text);
  out.tag_queries = std::move(*tags);
  return {};
}

Result<void> read_ldap_encryption(const Config& config, LdapSettings& out) {
  if (config.get_bool("auth_ldap.use_starttls"))
    out.encryption = LdapSettings::Encryption::start_tls;
  if (config.get_bool("auth_ldap.use_ssl")) out.encryption = LdapSettings::Encryption::tls;
  const bool has_key_text = !config.get_all("auth_ldap.ssl_options.key.$name").empty();
  auto tls = client_tls_of(config, "auth_ldap.ssl_options.");
  if (out.encryption == LdapSettings::Encryption::none) return {};
  if (has_key_text)
    return wrong_ldap_setting("auth_ldap.ssl_options.key", "put the key into a file, as keyfile");
  if (!tls) return tls.error();
  out.tls = std::move(*tls);
  return {};
}

}  // namespace

Result<LdapSettings> make_ldap_settings(const Config& config) {
  LdapSettings out;
  for (const auto& [number, entry] : config.get_all("auth_ldap.servers.$name"))
    out.servers.push_back(entry.text);
  if (config.get_string("auth_ldap.servers") == "none") out.servers.clear();
  out.port = static_cast<std::uint16_t>(config.get_int("auth_ldap.port"));
  out.pool_size = static_cast<std::size_t>(
      std::min(config.get_int("auth_ldap.connection_pool_size"), kLdapThreadsMax));
  out.timeout_ms = ldap_time_limit(config, "auth_ldap.timeout");
  out.idle_timeout_ms = ldap_time_limit(config, "auth_ldap.idle_timeout");
  out.log_decisions = config.get_string("auth_ldap.log") != "false";
  out.user_dn_pattern = config.get_string("auth_ldap.user_dn_pattern");
  out.user_bind_pattern = ldap_text_unless_none(config, "auth_ldap.user_bind_pattern");
  out.dn_lookup_attribute = ldap_text_unless_none(config, "auth_ldap.dn_lookup_attribute");
  out.dn_lookup_base = ldap_text_unless_none(config, "auth_ldap.dn_lookup_base");
  out.group_lookup_base = ldap_text_unless_none(config, "auth_ldap.group_lookup_base");
  if (out.group_lookup_base.empty()) out.group_lookup_base = out.dn_lookup_base;
  if (!out.dn_lookup_attribute.empty() && !is_ldap_attribute(out.dn_lookup_attribute))
    return wrong_ldap_setting(
        "auth_ldap.dn_lookup_attribute",
        fmt::format("'{}' is not the name of an attribute", out.dn_lookup_attribute));
  Result<void> done = read_ldap_account(config, "auth_ldap.dn_lookup_bind", out.dn_lookup_bind);
  if (done) done = read_ldap_account(config, "auth_ldap.other_bind", out.other_bind);
  if (done) done = read_ldap_encryption(config, out);
  if (done) done = read_ldap_queries(config, out);
  if (!done) return done.error();
  return out;
}

}  // namespace warren::config
