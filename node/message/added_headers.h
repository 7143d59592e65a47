#pragma once
// The headers that a consumer adds to a message when it returns or rejects it. Pure.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "node/message/message.h"

namespace warren::broker {

/// The most bytes of encoded pairs that a queue keeps for one message.
inline constexpr std::size_t kAddedHeadersBytesMax = 4096;
/// In a dead letter: the failed deliveries in the queues that it came from.
inline constexpr std::string_view kFormerFailuresHeader = "x-opt-failed-deliveries";
/// In the headers that a consumer adds: the Unix time in milliseconds of the next delivery.
inline constexpr std::string_view kDeliveryTimeHeader = "x-opt-delivery-time";

/// Returns the encoded pairs of both, in which `later` replaces the same names. If they would
/// exceed kAddedHeadersBytesMax, returns only `later`.
std::string merge_added_headers(std::string_view earlier, std::string_view later);

/// The value of kFormerFailuresHeader, or 0. `headers` are the message's encoded pairs.
std::uint32_t former_failures(const MessageView& message, std::string_view headers);

/// Returns a copy of the record with the pairs `added`, and with `failures` more in
/// kFormerFailuresHeader. Returns null if there is nothing to add or the properties are malformed.
/// `defers_large_body` is that of RecordChanges.
BlockRef with_added_headers(const MessageView& message, std::string_view added,
                            std::uint32_t failures, bool defers_large_body = false);

}  // namespace warren::broker
