#include "node/config/listener_tls.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>
#include <vector>

namespace warren::config {

Result<void> check_revocation_settings(const Config& config) {
  if (config.get_string("ssl_options.crl_check") == "false") return {};
  const auto refusal = [](const std::string& text) { return make_error(Errc::unsupported, text); };
  using NamedEntry = std::pair<std::string, Entry>;
  const std::vector<NamedEntry> paths = config.get_all("ssl_options.crl_sources.$num.path");
  for (const auto& [number, source] : config.get_all("ssl_options.crl_sources.$num")) {
    if (source.text != "dir")
      return refusal(fmt::format(
          "{}: {}: the node downloads no revocation lists. Let a timer download them into a "
          "folder, and name that as a source of the kind dir",
          source.origin.text(), source.key));
    if (std::ranges::count(paths, number + ".path", &NamedEntry::first) == 0)
      return refusal(fmt::format("{}: {} needs {}.path, which is not set", source.origin.text(),
                                 source.key, source.key));
  }
  if (!paths.empty()) return {};
  return refusal(
      "ssl_options.crl_check needs revocation lists. Set ssl_options.crl_sources.0 = dir, and name "
      "their folder in ssl_options.crl_sources.0.path");
}

TlsSettings listener_tls(const Config& config, const std::string& prefix) {
  const bool inherits = prefix != "ssl_options." && config.get_string(prefix + "certfile").empty();
  const bool is_http = prefix == "management.ssl." || prefix == "prometheus.ssl.";
  TlsSettings out = inherits ? listener_tls(config, "ssl_options.") : TlsSettings{};
  const auto is_own = [&](const char* key) {
    return config.has_value(prefix + key) && (is_http || config.is_given(prefix + key));
  };
  const auto take_text = [&](const char* key, std::string& to) {
    if (is_own(key)) to = config.get_string(prefix + key);
  };
  const auto take_flag = [&](const char* key, bool& to) {
    if (is_own(key)) to = config.get_bool(prefix + key);
  };
  const auto take_list = [&](const char* key, std::vector<std::string>& to) {
    const auto given = config.get_all(prefix + key);
    if (!given.empty()) to.clear();
    for (const auto& [number, entry] : given) to.push_back(entry.text);
  };
  if (!inherits) take_text("certfile", out.cert_file);
  if (!inherits || !is_http) {
    take_text("keyfile", out.key_file);
    take_text("password", out.key_password);
  }
  take_text("cacertfile", out.ca_file);
  if (is_own("verify")) out.verify_peer = config.get_string(prefix + "verify") == "verify_peer";
  if (is_own("depth")) out.depth = static_cast<int>(config.get_int(prefix + "depth"));
  take_flag("fail_if_no_peer_cert", out.fail_if_no_peer_cert);
  take_flag("honor_cipher_order", out.honor_cipher_order);
  take_list("versions.$num", out.versions);
  take_list("ciphers.$num", out.ciphers);
  if (const std::string check = config.get_string("ssl_options.crl_check"); check != "false") {
    // An outdated list must not lock operators out, and another authority may have no lists.
    const bool is_like_amqp =
        !is_http && out.ca_file == config.get_string("ssl_options.cacertfile");
    out.crl_check = is_like_amqp ? check : "best_effort";
    out.crl_paths.clear();
    for (const auto& [number, path] : config.get_all("ssl_options.crl_sources.$num.path"))
      out.crl_paths.push_back(path.text);
  }
  return out;
}

std::optional<TlsSettings> tls_of_protocol(const Config& config, std::string_view protocol) {
  if (protocol.ends_with("/ssl")) return listener_tls(config, "ssl_options.");
  if (protocol == "https") return listener_tls(config, "management.ssl.");
  if (protocol == "https/prometheus") return listener_tls(config, "prometheus.ssl.");
  if (protocol == "https/web-mqtt") return listener_tls(config, "web_mqtt.ssl.");
  if (protocol == "https/web-stomp") return listener_tls(config, "web_stomp.ssl.");
  return std::nullopt;
}

}  // namespace warren::config
