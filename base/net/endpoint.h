#pragma once
// The target of an outgoing connection.

#include <chrono>
#include <cstdint>
#include <string>

namespace warren::net {

struct Endpoint {
  std::string address;  ///< numeric
  std::uint16_t port{0};

  bool operator==(const Endpoint&) const = default;
};

/// The time that the preferred address has for itself, before the others are tried beside it.
inline constexpr std::chrono::milliseconds kHeadStart{250};

}  // namespace warren::net
