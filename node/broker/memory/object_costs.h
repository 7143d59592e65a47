#pragma once
// The memory of the objects that clients create, and the check that the budget has room for more.

#include <cstdint>
#include <string_view>

#include "base/result.h"

namespace warren::broker {

class Client;

inline constexpr std::int64_t kConnectionCost = 5 << 10;
inline constexpr std::int64_t kTlsCost = 24 << 10;
inline constexpr std::int64_t kChannelCost = 3 << 10;
inline constexpr std::int64_t kConsumerCost = 3 << 9;
/// A delivery is recorded in its channel, in the queue's endpoint and at the queue's leader.
inline constexpr std::uint64_t kUnacknowledgedCost = 160;

/// Checks that the client may have one more object, which `kind` names. A client may take only a
/// part of the free room, so that those with many objects are refused before new ones are.
/// Errors: exhausted.
Result<void> check_object_room(const Client& client, std::string_view kind, std::int64_t cost);
/// Whether the error is a refusal of check_object_room().
bool is_lack_of_memory(const Error& error);
/// Counts objects that the client has created, or has ended if `cost` is negative.
void count_objects(Client& client, std::int64_t cost);

}  // namespace warren::broker
