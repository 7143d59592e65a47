#include "node/config/client_tls.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>

#include "node/config/config.h"
#include "node/config/formats/values.h"

namespace warren::config {

namespace {

/// These options concern a server, Erlang's logging, or a host name check that is always made.
constexpr std::array<std::string_view, 14> kClientTlsWithoutEffect{"fail_if_no_peer_cert",
                                                                   "honor_cipher_order",
                                                                   "honor_ecc_order",
                                                                   "client_renegotiation",
                                                                   "secure_renegotiate",
                                                                   "reuse_sessions",
                                                                   "log_alert",
                                                                   "log_level",
                                                                   "hostname_verification",
                                                                   "customize_hostname_check",
                                                                   "dh",
                                                                   "dhfile",
                                                                   "bypass_pem_cache",
                                                                   "hibernate_after"};

/// Returns why the option cannot be used, or an empty text.
std::string apply_client_tls(std::string_view name, const std::string& value, ClientTls& tls) {
  if (name == "verify" || name == "peer_verification") {
    if (value != "verify_peer" && value != "verify_none")
      return "the value must be verify_peer or verify_none";
    tls.verify_peer = value == "verify_peer";
  } else if (name == "cacertfile") {
    tls.ca_file = value;
  } else if (name == "certfile") {
    tls.cert_file = value;
  } else if (name == "keyfile") {
    tls.key_file = value;
  } else if (name == "password") {
    tls.key_password = value;
  } else if (name == "sni" || name == "server_name_indication") {
    tls.server_name = value == "none" || value == "disable" ? "" : value;
  } else if (name == "ciphers") {
    tls.ciphers.push_back(value);
  } else if (name == "depth") {
    const auto depth = parse_integer(value);
    if (!depth || *depth < 0 || *depth > 255) return "the value must be between 0 and 255";
    tls.depth = static_cast<int>(*depth);
  } else if (name == "crl_check") {
    if (value != "false" && value != "best_effort")
      return "outgoing connections read no revocation lists. Limit the trusted certificates with "
             "cacertfile";
  } else if (std::ranges::find(kClientTlsWithoutEffect, name) == kClientTlsWithoutEffect.end()) {
    return "this option of TLS is not supported. Use cacertfile, certfile, keyfile, password, "
           "verify, depth, sni, versions and ciphers";
  }
  return {};
}

}  // namespace

Result<ClientTls> parse_client_tls(std::string_view prefix, const TlsOptionTexts& options) {
  ClientTls tls;
  std::string versions;
  for (const auto& [key, value] : options) {
    const std::string_view name = std::string_view(key).substr(0, key.find('.'));
    if (name == "versions") {
      // A list of atoms in advanced.config arrives as `versions.<atom> = true`.
      versions += (value == "true" ? key : value) + ' ';
    } else if (const std::string fault = apply_client_tls(name, value, tls); !fault.empty()) {
      return make_error(Errc::unsupported, fmt::format("{}{}: {}", prefix, key, fault));
    }
  }
  if (versions.empty()) return tls;
  std::erase(versions, '\\');
  tls.allow_tls12 = versions.find("tlsv1.2") != std::string::npos;
  tls.allow_tls13 = versions.find("tlsv1.3") != std::string::npos;
  if (tls.allow_tls12 || tls.allow_tls13) return tls;
  return make_error(Errc::unsupported,
                    fmt::format("{}versions: the list must have tlsv1.2 or tlsv1.3", prefix));
}

Result<ClientTls> client_tls_of(const Config& config, const std::string& prefix) {
  TlsOptionTexts options{{"password", config.get_string(prefix + "password")}};
  for (const char* row : {"$name", "$name.$name"})
    for (const auto& [name, entry] : config.get_all(prefix + row))
      options.emplace_back(name, entry.text);
  return parse_client_tls(prefix, options);
}

}  // namespace warren::config
