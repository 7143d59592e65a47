#pragma once
// A parsed AMQP URI: amqp://user:password@host:port/vhost?option=value. Pure.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"

namespace warren::shovel {

struct Uri {
  bool tls{false};
  std::string host;  ///< "" = this cluster, reached without a socket
  std::uint16_t port{0};
  std::optional<std::string> user, password;
  std::string vhost{"/"};
  std::map<std::string, std::string, std::less<>> options;
  std::string shown;  ///< for display: the URI without credentials and options

  bool is_here() const { return host.empty(); }
  /// Whether the broker's certificate is checked, which only verify=verify_none prevents.
  bool verifies_peer() const;
  /// "" when it is not given.
  std::string option(std::string_view name) const;
  /// Returns a numeric option, capped at `most`, or `otherwise` if the option is absent.
  std::uint32_t number(std::string_view name, std::uint32_t otherwise, std::uint32_t most) const;
};

/// Errors: invalid_argument; the text holds no part of the URI, because a password with an
/// unescaped character may be in any of them.
Result<Uri> parse_uri(std::string_view text, std::string_view default_vhost = "/");

/// Removes the credentials from a text that may be a URI.
std::string without_login(std::string_view uri);

}  // namespace warren::shovel
