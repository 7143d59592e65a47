#pragma once
// The two things that an operator passes from one cluster to the other: the credential and the
// addresses of the nodes. Pure.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace warren::standby {

inline constexpr std::size_t kKeyBytes = 32;
/// Unless it is configured, a node's link port is its inter-node port plus this.
inline constexpr std::uint16_t kPortOffset = 1000;
inline constexpr std::uint16_t kDefaultPort = 25672 + kPortOffset;
inline constexpr std::size_t kAddressesMax = 64;

/// The key as one word with a checksum.
std::string credential_text(std::string_view key);
/// Ignores white space around the word. Errors: invalid_argument, which never quotes the text.
Result<std::string> key_of_credential(std::string_view text);

struct Address {
  std::string host;
  std::uint16_t port{kDefaultPort};
  std::string text() const;
};

/// Accepts `host`, `host:port`, `[ipv6]:port` and a node name. Errors: invalid_argument.
Result<Address> parse_address(std::string_view text);
/// Each address as host:port. Errors: invalid_argument, also for more than kAddressesMax.
Result<std::vector<std::string>> normal_addresses(std::vector<std::string> texts);

}  // namespace warren::standby
