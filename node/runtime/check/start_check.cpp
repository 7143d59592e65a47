#include "node/runtime/check/start_check.h"

#include <fmt/format.h>
#include <sysexits.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>

#include "cluster/transport/auth/cookie.h"
#include "node/config/examined_config.h"
#include "node/config/http_auth_settings.h"
#include "node/config/ldap_settings.h"
#include "node/config/login_settings.h"
#include "node/config/oauth_settings.h"
#include "node/config/plugins.h"
#include "node/config/protection_settings.h"
#include "node/config/protocol_settings.h"
#include "node/config/remote_definitions_settings.h"
#include "node/logins/oauth/oauth_backend.h"
#include "node/net/system_clock.h"
#include "node/outbound/http.h"
#include "node/runtime/check/definitions_check.h"
#include "node/runtime/check/placed_text.h"
#include "node/runtime/check/tls_check.h"

namespace warren::server {

namespace {

struct WantedPort {
  std::string_view purpose;
  const char* tls_prefix;
  config::Listener listener;
};

class UnconnectedHttpClient final : public outbound::HttpClient {
 public:
  void send(outbound::HttpRequest, outbound::HttpDone) override {}
};

class StartCheck {
 public:
  StartCheck(const config::Config& config, CheckFindings& findings)
      : config_(config),
        settings_(config::make_settings(config)),
        protection_(config::make_protection_settings(config)),
        findings_(findings),
        tls_(config, findings) {}

  void run() {
    check_folders();
    check_cookie();
    check_ports();
    check_services();
    tls_.check_expiry();
    check_definitions(config_, findings_);
  }

 private:
  /// These are only warnings, because the user of a check may differ from that of the service.
  void check_folders() {
    const std::string log_folder = std::filesystem::path(settings_.logs.path).parent_path();
    for (const std::string& folder : {settings_.data_dir, settings_.logs.file.on ? log_folder : ""})
      if (folder.starts_with('/') && folder != "/dev" && !config::os_files().can_write_into(folder))
        findings_.add_warning(fmt::format("this user cannot write into {}", folder));
  }

  /// A start creates a cookie that is missing.
  void check_cookie() {
    transport::CookieSearch search;
    search.environment = settings_.cookie.value_or("");
    search.files = {settings_.cookie_file};
    const auto cookie = transport::find_cookie(search);
    if (cookie && !cookie->warning.empty()) findings_.add_warning(cookie->warning);
    if (!cookie && cookie.error().code != Errc::not_found) findings_.note(cookie.error());
  }

  std::set<std::string> running_plugins() const {
    if (const auto& given = settings_.enabled_plugins)
      return config::with_dependencies({given->begin(), given->end()});
    const auto read = config::read_enabled_plugins(settings_.enabled_plugins_file);
    return read ? config::with_dependencies(*read) : std::set<std::string>();
  }

  std::vector<WantedPort> wanted_ports() const {
    std::vector<WantedPort> ports{
        {"other nodes", "", {settings_.cluster.dist_address, settings_.cluster.dist_port}}};
    for (const config::Listener& one : settings_.listeners)
      ports.push_back({"AMQP", "ssl_options.", one});
    const std::set<std::string> plugins = running_plugins();
    const auto add = [&](const char* plugin, const char* tls_prefix,
                         const std::vector<config::Listener>& listeners) {
      for (const config::Listener& one : listeners)
        if (plugins.contains(plugin)) ports.push_back({plugin, tls_prefix, one});
    };
    const config::ProtocolSettings& protocols = *protection_.protocols;
    add("rabbitmq_mqtt", "ssl_options.", protocols.mqtt.ports.addresses);
    add("rabbitmq_stomp", "ssl_options.", protocols.stomp.ports.addresses);
    add("rabbitmq_stream", "ssl_options.", protocols.stream.ports.addresses);
    add("rabbitmq_web_mqtt", "web_mqtt.ssl.", protocols.web_mqtt.ports.addresses);
    add("rabbitmq_web_stomp", "web_stomp.ssl.", protocols.web_stomp.ports.addresses);
    const config::HttpSettings& http = settings_.http;
    if (http.port) add("rabbitmq_management", "", {{http.address, *http.port}});
    if (http.tls_port)
      add("rabbitmq_management", "management.ssl.", {{http.tls_address, *http.tls_port, true}});
    if (http.metrics_port && !protection_.http_guard.metrics_only_tls)
      add("rabbitmq_prometheus", "", {{http.metrics_address, *http.metrics_port}});
    if (http.metrics_tls_port)
      add("rabbitmq_prometheus", "prometheus.ssl.",
          {{http.metrics_tls_address, *http.metrics_tls_port, true}});
    return ports;
  }

  void check_ports() {
    const std::vector<WantedPort> ports = wanted_ports();
    for (auto port = ports.begin(); port != ports.end(); ++port) {
      const config::Listener& own = port->listener;
      if (own.tls) tls_.add_port(port->tls_prefix);
      const auto rival = std::find_if(ports.begin(), port, [&own](const WantedPort& one) {
        const std::string& address = one.listener.address;
        return one.listener.port == own.port &&
               (address == own.address || address.empty() || own.address.empty());
      });
      if (rival != port && own.port != 0)
        findings_.add_fault(
            placed_text(config_, fmt::format("the port '{}' is set both for {} and for {}",
                                             own.port, rival->purpose, port->purpose)));
    }
  }

  /// The services that the node calls are not contacted.
  void check_services() {
    const std::vector<std::string> backends = config::known_auth_backends(config_);
    const auto is_used = [&](const char* name) { return std::ranges::count(backends, name) != 0; };
    if (const auto& ldap = protection_.ldap;
        ldap && is_used("ldap") && ldap->encryption != config::LdapSettings::Encryption::none)
      tls_.add_client("auth_ldap.ssl_options.", ldap->tls);
    if (protection_.http_auth && is_used("http"))
      tls_.add_client("auth_http.ssl_options.", protection_.http_auth->tls);
    if (protection_.oauth && is_used("oauth2")) check_oauth(*protection_.oauth);
    if (const auto& remote = protection_.remote_definitions; remote && !remote->url.empty()) {
      tls_.add_client("definitions.tls.", remote->tls);
      findings_.add_warning("the definitions of definitions.https.url are not checked");
    }
  }

  void check_oauth(const config::OAuthSettings& oauth) {
    UnconnectedHttpClient http;
    const auto never = [](const auto&...) {};
    const auto backend =
        logins::make_oauth_backend(oauth, {http, kSystemClock, findings_, never, never});
    if (!backend) findings_.add_fault(placed_text(config_, backend.error().text));
    for (const auto& [id, provider] : oauth.providers)
      if (oauth.uses_provider(id) && provider.fetches_keys())
        tls_.add_client(
            id.empty() ? "auth_oauth2.https." : "auth_oauth2.oauth_providers." + id + ".https.",
            provider.tls);
  }

  const config::Config& config_;
  const config::Settings settings_;
  const config::ProtectionSettings protection_;
  CheckFindings& findings_;
  TlsCheck tls_;
};

}  // namespace

int check_start(const std::vector<config::Override>& overrides, std::string_view node_override) {
  CheckFindings findings;
  if (auto node = config::this_node_env(node_override); !node) {
    findings.note(node.error());  // Without the variables, the other files are unknown.
  } else {
    const auto [config, faults] = config::examine_config(
        config::process_environment(), config::os_files(), std::move(*node), overrides);
    for (const std::string& file : config.files()) fmt::print("Read {}\n", file);
    for (const Error& fault : faults) findings.note(fault);
    for (const std::string& line : config.warnings()) findings.add_warning(line);
    StartCheck(config, findings).run();
  }
  (void)std::fflush(stdout);
  for (const std::string& line : findings.warnings()) fmt::print(stderr, "Warning: {}\n", line);
  for (const std::string& line : findings.faults()) fmt::print(stderr, "Error: {}\n", line);
  const std::size_t count = findings.faults().size();
  fmt::print("The check has found {} {}.\n", count == 0 ? "no" : std::to_string(count),
             count > 1 ? "faults" : "fault");
  return count == 0 ? EX_OK : EX_CONFIG;
}

}  // namespace warren::server
