#pragma once
// Exchanges that pass messages through a queue of their own, to delay them or to drop duplicates.
// RabbitMQ's plugins ask for that by the exchange's type, and LavinMQ by arguments. Pure functions.

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/result.h"
#include "cluster/metadata/types.h"

namespace warren::broker::routing {

inline constexpr std::string_view kDelayArgument = "x-delayed-exchange";
inline constexpr std::string_view kDeduplicationArgument = "x-message-deduplication";
inline constexpr std::string_view kCacheSizeArgument = "x-cache-size";
inline constexpr std::string_view kCacheTtlArgument = "x-cache-ttl";
/// Names the header that tells duplicates apart, for exchanges and for queues.
inline constexpr std::string_view kKeyHeaderArgument = "x-deduplication-header";

struct Holding {
  bool delays{false};
  bool deduplicates{false};
  bool any() const { return delays || deduplicates; }
};
Holding holding_of(const metadata::ExchangeDef& def);

/// The header that the arguments of a queue name for its duplicates, or the usual one.
std::string_view key_header_of(const FieldTable& arguments);

/// The arguments of the exchange's own queue: the cache's size and TTL as integers, and the header
/// name.
FieldTable holding_arguments(const metadata::ExchangeDef& def);

/// Errors: invalid_argument (406), naming the argument.
Result<void> validate_holding(const metadata::ExchangeDef& def);

/// The declare as it is compared with an existing exchange. A delayed exchange has two spellings,
/// and each may be declared again in the other.
/// Errors: conflict (406) when an argument asks for something that the exchange does not do.
Result<metadata::ExchangeDef> comparable_declare(const metadata::ExchangeDef& existing,
                                                 metadata::ExchangeDef requested);

}  // namespace warren::broker::routing
