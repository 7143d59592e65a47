#pragma once
// Headers for which exchanges hold messages back: x-delay, and the key of de-duplication. Pure.

#include <cstdint>
#include <string_view>

namespace warren::broker::routing {

inline constexpr std::string_view kDelayHeader = "x-delay";
inline constexpr std::string_view kKeyHeader = "x-deduplication-header";
inline constexpr std::string_view kKeyTtlHeader = "x-cache-ttl";

/// For how many milliseconds the message is to be held back; 0 = it is routed at once.
/// Shape: `headers` = encoded pairs. An integer, a real number (cut off) or digits as text, from 1
/// to 2^32 - 1; all else
///        counts as no delay (DLY-2).
std::uint32_t delay_of(std::string_view headers);

/// The same for any header.
std::uint32_t milliseconds_of(std::string_view headers, std::string_view name);

/// The type and bytes of the header that tells duplicates; "" = there is none.
std::string_view key_of(std::string_view headers, std::string_view name = kKeyHeader);

}  // namespace warren::broker::routing
