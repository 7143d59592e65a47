#pragma once
// The properties of the last message that a client published, and what the broker needs of them.
// Most publishers send the same bytes again, and those are not checked twice.

#include <cstdint>
#include <string>
#include <string_view>

#include "node/clients/caller.h"
#include "node/message/properties.h"

namespace warren::broker {

/// Owner: its MessageWriter.
class CheckedProperties {
 public:
  bool holds(std::string_view props) const { return props == props_ && !props.empty(); }
  /// Errors: corruption: malformed; invalid_argument: user id, expiration or x-confirm-after.
  Result<void> check(const Caller& caller, std::string_view props);

  const amqp::PropertiesScan& scan() const { return scan_; }
  std::uint64_t expiration() const { return expiration_; }
  /// Of the record's header.
  std::uint8_t flags() const { return flags_; }

 private:
  std::string props_;
  amqp::PropertiesScan scan_;  // of props_
  std::uint64_t expiration_{kNoExpiration};
  std::uint8_t flags_{0};
};

/// The properties with the time of arrival and this node's name, as message_interceptors ask.
std::string with_stamps(const Broker& broker, std::string_view props);

}  // namespace warren::broker
