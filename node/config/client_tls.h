#pragma once
// The TLS options of a connection that this node opens to another service, such as an identity
// provider or a directory.

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.h"

namespace warren::config {

class Config;

struct ClientTls {
  bool verify_peer{true};  ///< checks the server's certificate, including its host name
  std::string ca_file;     ///< empty: the system's certificate authorities are trusted
  std::string cert_file, key_file, key_password;
  std::string server_name;  ///< the name to ask for and to verify; empty: the host's own name
  bool allow_tls12{true}, allow_tls13{true};
  std::vector<std::string> ciphers;  ///< by OpenSSL's names; empty: the library's default
  std::optional<int> depth;          ///< the most intermediate certificates that a chain may have
  bool operator==(const ClientTls&) const = default;
};

/// Pairs of RabbitMQ's name of an option, such as `cacertfile` or `versions.1`, and its value.
using TlsOptionTexts = std::vector<std::pair<std::string, std::string>>;

/// `prefix` is the beginning of the options' keys. It is used in the texts of errors.
/// Errors: invalid_argument; unsupported for a protection that the node cannot give.
Result<ClientTls> parse_client_tls(std::string_view prefix, const TlsOptionTexts& options);

/// Reads the rows `<prefix>password`, `<prefix>$name` and `<prefix>$name.$name` of the option
/// table. Requires: the table has all three.
Result<ClientTls> client_tls_of(const Config& config, const std::string& prefix);

}  // namespace warren::config
