#pragma once
// Reads from x-death where a dead letter came from, and makes the record that goes back there.
// Pure.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "node/message/message.h"

namespace warren::server {

/// One entry of x-death. A publisher may have written it, so it proves nothing.
struct LastDeath {
  std::string queue, exchange, routing_key, reason;
  std::int64_t count{1};
  std::optional<std::uint64_t> expiration_ms;
};

/// Returns the latest death in a queue other than `current`, which holds the message. Returns
/// nothing if there is no such entry, or if it is malformed.
std::optional<LastDeath> last_death(const broker::MessageView& message, std::string_view current);

/// Returns the message with the exchange, the routing key and the expiration that it had before
/// `death`. Its deaths so far do not count towards a dead-letter cycle.
/// Requires: last_death() has returned `death` for this message.
BlockRef sent_back_record(const broker::MessageView& message, const LastDeath& death,
                          std::uint64_t now_ms, const broker::MessageSource& source);

}  // namespace warren::server
