#include "node/config/protection.h"

#include <fmt/core.h>

#include <algorithm>
#include <string_view>

#include "node/config/formats/values.h"
#include "node/config/http_auth_settings.h"
#include "node/config/ldap_settings.h"
#include "node/config/page_login_settings.h"
#include "node/config/protection_settings.h"
#include "node/config/protocol_settings.h"
#include "node/config/remote_definitions_settings.h"
#include "node/config/vhost_defaults.h"

namespace warren::config {

namespace {

constexpr std::string_view kTlsOptionsWithoutRisk =
    "honor_ecc_order|reuse_sessions|secure_renegotiate|client_renegotiation|log_alert|log_level|dh|"
    "dhfile|"
    "bypass_pem_cache|hibernate_after|compress|*_timeout|max_keepalive|max_connections|"
    "cowboy_opts.*";
constexpr std::string_view kClientTlsOptionsWithoutRisk =
    "fail_if_no_peer_cert|honor_cipher_order|customize_hostname_check*";
/// These settings of tokens take no check away when they are left out.
constexpr std::string_view kTokenOptionsWithoutRisk =
    "*https.customize_hostname_check.*|*_endpoint|discovery_endpoint_*|resource_servers.*.index|"
    "cacertfile|peer_verification|depth|hostname_verification|fail_if_no_peer_cert|crl_check";
constexpr std::string_view kKnownDeprecatedFeatures =
    "transient_nonexcl_queues|global_qos|queue_master_locator|classic_queue_mirroring|"
    "ram_node_type|management_metrics_collection|amqp_*";

/// The number of concurrent connections that http::Listener accepts.
constexpr std::int64_t kHttpConnectionsMax = 512;

bool matches_any(std::string_view patterns, std::string_view name) {
  const auto all = split_list(patterns, '|');
  return std::any_of(all.begin(), all.end(),
                     [&](const std::string& pattern) { return glob_match(pattern, name); });
}

bool has_token_backend(const Config& config) {
  const auto backends = known_auth_backends(config);
  return std::find(backends.begin(), backends.end(), "oauth2") != backends.end();
}

std::string fault_of_tls_option(std::string_view prefix, std::string_view name,
                                std::string_view value) {
  const bool client = prefix.starts_with("amqp_client");
  if (matches_any(kTlsOptionsWithoutRisk, name) ||
      (client && matches_any(kClientTlsOptionsWithoutRisk, name)) ||
      (name == "crl_check" && value == "false"))
    return {};
  if (name.starts_with("crl_"))
    return fmt::format(
        "{}. Remove the setting, or limit the trusted certificates with {}cacertfile",
        client ? "outgoing connections read no revocation lists"
               : "this port takes its revocation lists from ssl_options.crl_check",
        prefix);
  return fmt::format(
      "this option of TLS is not supported. Use {}certfile, keyfile, cacertfile, verify, versions "
      "and ciphers",
      prefix);
}

/// Empty if the node may start without the setting.
std::string fault_of_unread(const Config& config, const UnreadSetting& setting,
                            const std::set<std::string>& plugins) {
  const std::string_view key = setting.key;
  for (const std::string plugin : {"web_mqtt", "web_stomp"})
    if (const std::string prefix = plugin + ".ssl.";
        key.starts_with(prefix) && plugins.contains("rabbitmq_" + plugin))
      return fault_of_tls_option(prefix, key.substr(prefix.size()), setting.value);
  if (matches_any("management.*.max_connections|prometheus.*.max_connections", key)) {
    const auto wanted = parse_integer(setting.value);
    if (wanted && *wanted < kHttpConnectionsMax)
      return fmt::format(
          "an HTTP port takes up to {} connections, and that cannot be lowered. Limit them in a "
          "proxy or a firewall, and remove the setting",
          kHttpConnectionsMax);
  }
  for (const std::string_view prefix :
       {"management.ssl.", "prometheus.ssl.", "amqp_client.ssl_options."})
    if (key.starts_with(prefix))
      return fault_of_tls_option(prefix, key.substr(prefix.size()), setting.value);
  if (constexpr std::string_view kTokens = "auth_oauth2."; key.starts_with(kTokens)) {
    if (!has_token_backend(config) ||
        matches_any(kTokenOptionsWithoutRisk, key.substr(kTokens.size())))
      return {};
    return "this server does not have this setting, and tokens would be checked without it. "
           "docs/operate/tokens.md lists the settings";
  }
  if (key.starts_with("auth_ldap.") && std::ranges::count(known_auth_backends(config), "ldap") > 0)
    return "the LDAP backend has no such setting, and would check logins without it";
  if (key.starts_with("trust_store."))
    return "there is no trust store. Put the certificates to trust into ssl_options.cacertfile, "
           "and set ssl_options.verify = verify_peer and ssl_options.fail_if_no_peer_cert = true";
  if (setting.value == "false") return {};
  // The first patterns are those of plugins and backends that are off.
  if (!matches_any("web_*.ssl.*|auth_*", key) && key.ends_with(".crl_check"))
    return "revocation lists are checked only with ssl_options.crl_check";
  if (key.starts_with("management.restrictions."))
    return "the restrictions of this server are management.restrictions.operator_policy_changes."
           "disabled and management.restrictions.quorum_queue_replica_operations.disabled";
  if (key.starts_with("prometheus.auth")) return "use prometheus.authentication.enabled = true";
  return {};
}

/// The `$name` part of a key such as `queue_types.$name.enabled`, and what follows it.
std::string_view variable_part(const Entry& entry) {
  return std::string_view(entry.key).substr(std::string_view(entry.spec->key).find('$'));
}

std::string fault_of_denial(const Config& config, const Entry& entry) {
  const std::string_view row = entry.spec->key;
  const bool denies = entry.value == OptionValue{false};
  if (row == "deprecated_features.permit.$name" && denies) {
    if (!matches_any(kKnownDeprecatedFeatures, variable_part(entry)))
      return "this feature is not known. `rabbitmqctl list_deprecated_features` lists the names";
    if (variable_part(entry) == "ram_node_type" &&
        config.get_string("cluster_formation.node_type") == "ram")
      return "it contradicts cluster_formation.node_type = ram";
  }
  if (row == "queue_types.$name.enabled" && denies &&
      !matches_any("classic.*|quorum.*|stream.*", variable_part(entry)))
    return "the queue types are classic, quorum and stream";
  if (row == "default_limits.vhosts.$name.$name" && !entry.key.ends_with(".pattern")) {
    if (!matches_any("*.max?connections|*.max?queues|*.max?publish?rate|*.max?publish?byte?rate|"
                     "*.max?stored?bytes|*.max?mqtt?sessions|*.max?retained?messages",
                     entry.key))
      return "a default limit has pattern, max_connections, max_queues, max_publish_rate, "
             "max_publish_byte_rate, max_stored_bytes, max_mqtt_sessions and max_retained_messages";
    if (const auto number = parse_integer(entry.text); !number) return number.error().text;
  }
  return fault_of_vhost_default(entry);
}

/// Empty if the setting works as it is meant.
std::string fault_of_entry(const Config& config, const Entry& entry,
                           const std::set<std::string>& plugins) {
  const std::string& key = entry.key;
  if (key == "definitions.import_backend" || key == "definitions.https.url")
    if (const auto source = make_remote_definitions_settings(config); !source)
      return source.error().text;
  if (key == "management.oauth_disable_basic_auth" && config.get_bool(key))
    if (const auto login = make_page_login_settings(config); !login.passwords_refused)
      return (login.warnings.empty() ? "it needs management.oauth_enabled and a resource server"
                                     : login.warnings.front()) +
             ". To refuse passwords everywhere, use management.disable_basic_auth";
  const bool remote_syslog = (key == "log.syslog.transport" && entry.text == "tls") ||
                             (matches_any("log.syslog.host|log.syslog.ip", key) &&
                              !matches_any("localhost|127.*|::1", entry.text));
  if (remote_syslog && config.get_bool("log.syslog"))
    return "this server writes to the host's syslog only. Let the host's syslog daemon forward "
           "the lines, and keep log.syslog = true";
  if (key == "event_exchange.vhost" && entry.text != "/" &&
      plugins.contains("rabbitmq_event_exchange"))
    return "events are always published in the virtual host /. Limit who reads amq.rabbitmq.event "
           "there with `rabbitmqctl set_permissions`, and remove the setting";
  for (const std::string prefix : {"management.ssl.", "prometheus.ssl."})
    if (key == prefix + "fail_if_no_peer_cert" && config.get_bool(key) &&
        config.get_string(prefix + "verify") != "verify_peer")
      return fmt::format("it needs {}verify = verify_peer", prefix);
  if (matches_any("web_*.ssl.fail_if_no_peer_cert", key) && config.get_bool(key)) {
    const ProtocolSettings all = make_protocol_settings(config);
    const std::string plugin = key.substr(0, key.find('.'));
    if (!(plugin == "web_mqtt" ? all.web_mqtt : all.web_stomp).ports.tls.verify_peer &&
        plugins.contains("rabbitmq_" + plugin))
      return fmt::format("it needs {}.ssl.verify = verify_peer", plugin);
  }
  if (std::string_view(entry.spec->key).ends_with("scope_aliases.$num.$name") &&
      !matches_any("*.alias|*.scope", key))
    return "a numbered alias has the parts alias and scope";
  if (matches_any("listeners.ssl.*|mqtt.listeners.ssl.*|stomp.listeners.ssl.*|"
                  "stream.listeners.ssl.*",
                  key) &&
      entry.text != "none" && plugins.contains("rabbitmq_trust_store"))
    return "the plugin rabbitmq_trust_store is enabled, and there is no trust store. Put the "
           "certificates to trust into ssl_options.cacertfile, set ssl_options.verify = "
           "verify_peer "
           "and ssl_options.fail_if_no_peer_cert = true, and disable the plugin";
  return fault_of_denial(config, entry);
}

}  // namespace

std::vector<Error> protection_faults(const Config& config, const std::vector<UnreadSetting>& unread,
                                     const std::set<std::string>& plugins) {
  const auto refusal = [](const Origin& origin, const std::string& key, const std::string& fault) {
    return make_error(Errc::unsupported, fmt::format("{}: {}: {}", origin.text(), key, fault));
  };
  std::vector<Error> faults;
  for (const UnreadSetting& setting : unread)
    if (const std::string fault = fault_of_unread(config, setting, plugins); !fault.empty())
      faults.push_back(refusal(setting.origin, setting.key, fault));
  for (const Entry& entry : config.entries()) {
    if (entry.origin.kind == OriginKind::default_value) continue;
    if (const std::string fault = fault_of_entry(config, entry, plugins); !fault.empty())
      faults.push_back(refusal(entry.origin, entry.key, fault));
  }
  if (std::ranges::count(known_auth_backends(config), "ldap") > 0)
    if (const auto backend = make_ldap_settings(config); !backend)
      faults.push_back(backend.error());
  if (std::ranges::count(known_auth_backends(config), "http") > 0)
    if (const auto backend = make_http_auth_settings(config); !backend)
      faults.push_back(backend.error());
  return faults;
}

Result<void> set_implied_options(Config& config) {
  Result<void> done;
  const auto imply = [&](const char* key, const std::string& value, const char* cause) {
    if (done) done = config.set(key, value, Origin{OriginKind::file, cause});
  };
  // The token is part of connection.start-ok, and identity providers issue tokens of several kB.
  constexpr std::int64_t kFrameWithToken = 16'384;
  if (has_token_backend(config) && !config.is_given("initial_frame_max"))
    imply("initial_frame_max",
          std::to_string(std::min(config.get_int("frame_max"), kFrameWithToken)), "auth_backends");
  for (const std::string& line : make_page_login_settings(config).warnings) config.warn(line);
  const std::int64_t sockets = config.get_int("ranch_connection_max");
  const std::int64_t connections = config.get_int("connection_max");
  if (sockets > 0 && sockets != kInfinity && (connections == 0 || sockets < connections))
    imply("connection_max", std::to_string(sockets), "ranch_connection_max");
  for (const auto& [name, entry] : config.get_all("deprecated_features.permit.$name"))
    if (name == "management_metrics_collection" && entry.value == OptionValue{false})
      imply("management.disable_stats", "true", "deprecated_features");
  return done;
}

}  // namespace warren::config
