#pragma once
// The headers that make an exchange hold a message back: x-delay and the deduplication key. Pure.

#include <cstdint>
#include <string_view>

namespace warren::broker::routing {

inline constexpr std::string_view kDelayHeader = "x-delay";
inline constexpr std::string_view kKeyHeader = "x-deduplication-header";
inline constexpr std::string_view kKeyTtlHeader = "x-cache-ttl";

/// For how many milliseconds the message is to be held back; 0 = it is routed at once.
/// Shape: `headers` holds encoded pairs. The value is an integer, a real number (truncated) or a
/// string of digits, from 1 to 2^32 - 1. Any other value means no delay.
std::uint32_t delay_of(std::string_view headers);

/// Parses any header in the same way as x-delay.
std::uint32_t milliseconds_of(std::string_view headers, std::string_view name);

/// The type and bytes of the deduplication header; empty if the message has none.
std::string_view key_of(std::string_view headers, std::string_view name = kKeyHeader);

}  // namespace warren::broker::routing
