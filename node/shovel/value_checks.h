#pragma once
// Checks of the values in a runtime parameter, with RabbitMQ's error texts. Shovels and federation
// upstreams share them. Each check returns its fault, or "" if the value is valid. Pure.

#include <array>
#include <boost/json/fwd.hpp>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace warren::shovel::checks {

inline constexpr std::array<std::string_view, 3> kAckModeNames{"no-ack", "on-publish",
                                                               "on-confirm"};

/// Returns a value as RabbitMQ's texts show it, unless it or its key suggests a password.
std::string shown(const boost::json::value& value, std::string_view key = {});

/// Rounds away from zero, and returns the nearest value in a range whose ends a double holds
/// exactly.
std::int64_t saturated(const boost::json::value& number, std::int64_t least, std::int64_t most);

std::string number(std::string_view key, const boost::json::value& value);
std::string text(std::string_view key, const boost::json::value& value);
/// Accepts a text of at most 255 bytes.
std::string name(std::string_view key, const boost::json::value& value);
std::string boolean(std::string_view key, const boost::json::value& value);
std::string ack_mode(std::string_view key, const boost::json::value& value);
/// Accepts one AMQP URI or a list of them.
std::string uris(std::string_view key, const boost::json::value& value);

struct Term {
  std::string_view key;
  std::string (*check)(std::string_view key, const boost::json::value& value);
  bool needed{false};
};

/// Appends the faults of an object in RabbitMQ's order: unknown keys first, and then the faults of
/// the known keys from last to first.
void check_terms(std::string_view where, std::span<const Term> terms,
                 const boost::json::object& all, std::vector<std::string>& faults);

}  // namespace warren::shovel::checks
