#pragma once
// TLS on the ports of clients: the options from the settings, and what certificates say.

#include "base/defaults/node.h"
#include "base/net/tls_filter.h"
#include "base/result.h"
#include "node/config/settings.h"

#include <string>
#include <string_view>
#include <utility>
#include <vector>

struct x509_st;

namespace warren::server {

using net::TlsFilter;

net::TlsOptions listener_tls_options(const config::TlsSettings& settings);

/// What the peer's certificate and the handshake said.
struct TlsFacts {
  std::string protocol, cipher, key_exchange, hash;
  std::string subject, issuer, validity;  ///< "" without a client certificate
  std::string common_name, distinguished_name;
  /// Subject alternative names in their order: dns, ip, email, uri or other_name, and what it says.
  std::vector<std::pair<std::string, std::string>> alternative_names;
  bool verified{false};
};

/// Which part of a client's certificate is the user (ssl_cert_login_*).
struct CertLogin {
  enum class From : std::uint8_t { distinguished_name, common_name, alternative_name };
  From from{From::distinguished_name};
  std::string kind{defaults::kCertLoginSanType};  ///< of alternative names
  std::size_t index{0};     ///< of that kind
};
/// The user, "" when the certificate was not verified or has no such part.
std::string login_of(const TlsFacts& facts, const CertLogin& wanted);
TlsFacts connection_facts(const TlsFilter& tls);
/// The same facts of a certificate alone.
TlsFacts certificate_facts(x509_st* certificate);

/// The protocol versions that the library can speak, the newest first, as ssl_options.versions names them.
std::vector<std::string> known_tls_versions();
/// OpenSSL's names of the suites that are on by default, or of all; the preferred first.
std::vector<std::string> known_cipher_suites(bool all);

}  // namespace warren::server
