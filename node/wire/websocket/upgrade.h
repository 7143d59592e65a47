#pragma once
// The opening handshake of WebSocket (RFC 6455, section 4.2). Pure.

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace warren::websocket {

inline constexpr std::size_t kUpgradeBytesMax = 16 << 10;

struct Upgrade {
  /// The HTTP status with which the request must be refused, and why; 0 if it is a valid upgrade.
  int refusal{0};
  std::string reason;
  std::string path;  ///< without the query; empty if the request is malformed
  std::string key, authorization;
  std::vector<std::string> subprotocols;
};

/// Parses a request's head, including the empty line that ends it.
Upgrade parse_upgrade(std::string_view head);
/// `subprotocol` may be empty.
std::string accepting_response(std::string_view key, std::string_view subprotocol);
std::string refusing_response(int status, std::string_view reason);

}  // namespace warren::websocket
