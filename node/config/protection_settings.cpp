#include "node/config/protection_settings.h"

#include <algorithm>
#include <utility>

#include "node/config/http_auth_settings.h"
#include "node/config/ldap_settings.h"
#include "node/config/login_settings.h"
#include "node/config/named_entry.h"
#include "node/config/oauth_settings.h"
#include "node/config/protocol_settings.h"
#include "node/config/remote_definitions_settings.h"

namespace warren::config {

namespace {

std::vector<NamedEntry> named_entries(const Config& config, const std::string& pattern) {
  std::vector<NamedEntry> out;
  for (const auto& [key, entry] : config.get_all(pattern))
    out.push_back(NamedEntry::of(key, entry.text));
  return out;
}

std::set<std::string> names_set_to_false(const Config& config, std::string_view pattern) {
  std::set<std::string> out;
  for (const auto& [key, entry] : config.get_all(pattern))
    if (!std::get<bool>(entry.value)) out.insert(NamedEntry::of(key, {}).name);
  return out;
}

RestrictionSettings restriction_settings(const Config& c) {
  RestrictionSettings out;
  out.denied_features = names_set_to_false(c, "deprecated_features.permit.$name");
  out.disabled_queue_types = names_set_to_false(c, "queue_types.$name.enabled");
  for (const auto& [key, entry] : c.get_all("runtime_parameters.limits.$name"))
    out.parameter_limits[key] = std::get<std::int64_t>(entry.value);
  if (!c.get_bool("exchange_types.local_random.enabled"))
    out.disabled_exchange_types.insert("x-local-random");
  out.default_users = default_users_of(c);
  out.default_policies = default_policies_of(c);
  std::string last;
  for (NamedEntry& entry : named_entries(c, "default_limits.vhosts.$name.$name")) {
    if (std::exchange(last, entry.name) != entry.name)
      out.default_vhost_limits.emplace_back(".*", std::map<std::string, std::int64_t>());
    auto& [pattern, limits] = out.default_vhost_limits.back();
    std::replace(entry.rest.begin(), entry.rest.end(), '_', '-');
    if (entry.rest == "pattern")
      pattern = entry.text;
    else if (const auto number = parse_integer(entry.text))
      limits[entry.rest] = *number;
  }
  return out;
}

ShovelSettings shovel_settings(const Config& c) {
  ShovelSettings out;
  out.predeclared = c.get_bool("shovel.topology.predeclared");
  for (const NamedEntry& entry : named_entries(c, "shovel.static.$name"))
    out.static_shovels[entry.name] = entry.text;
  const std::string prefix = "amqp_client.ssl_options.";
  for (const char* name : {"cacertfile", "certfile", "keyfile", "password", "verify", "depth",
                           "server_name_indication"})
    if (c.has_value(prefix + name))
      out.tls_options[name] = std::string_view(name) == "depth"
                                  ? std::to_string(c.get_int(prefix + name))
                                  : c.get_string(prefix + name);
  for (const char* name : {"versions", "ciphers"})
    for (const NamedEntry& entry : named_entries(c, prefix + name + ".$num")) {
      std::string& list = out.tls_options[name];
      list += (list.empty() ? "" : ",") + entry.text;
    }
  return out;
}

HttpGuardSettings http_guard_settings(const Config& c) {
  HttpGuardSettings out;
  out.passwords_refused = c.get_bool("management.disable_basic_auth");
  out.operator_policies_locked =
      c.get_bool("management.restrictions.operator_policy_changes.disabled");
  out.replicas_locked =
      c.get_bool("management.restrictions.quorum_queue_replica_operations.disabled");
  for (const auto& [key, header] :
       {std::pair{"management.hsts.policy", "strict-transport-security"},
        std::pair{"management.csp.policy", "content-security-policy"},
        std::pair{"management.headers.frame_options", "x-frame-options"},
        std::pair{"management.headers.xss_protection", "x-xss-protection"}}) {
    std::string value = c.get_string(key);
    std::replace_if(
        value.begin(), value.end(), [](char one) { return one == '\r' || one == '\n'; }, ' ');
    if (!value.empty()) out.security_headers.emplace_back(header, std::move(value));
  }
  out.metrics_need_login = c.get_bool("prometheus.authentication.enabled");
  out.metrics_only_tls = c.get_string("prometheus.tcp.listener") == "none";
  return out;
}

}  // namespace

ProtectionSettings make_protection_settings(const Config& config) {
  const auto definitions = make_remote_definitions_settings(config);
  const auto ldap = make_ldap_settings(config);
  const auto http_auth = make_http_auth_settings(config);
  const auto oauth = make_oauth_settings(config);
  return {oauth ? std::make_shared<OAuthSettings>(*oauth) : nullptr,
          config.get_string("anonymous_login_pass"),
          restriction_settings(config),
          shovel_settings(config),
          http_guard_settings(config),
          std::make_shared<LoginSettings>(make_login_settings(config)),
          std::make_shared<ProtocolSettings>(make_protocol_settings(config)),
          definitions ? std::make_shared<RemoteDefinitionsSettings>(*definitions) : nullptr,
          http_auth ? std::make_shared<HttpAuthSettings>(*http_auth) : nullptr,
          ldap ? std::make_shared<LdapSettings>(*ldap) : nullptr};
}

}  // namespace warren::config
