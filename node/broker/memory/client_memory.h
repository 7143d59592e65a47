#pragma once
// The memory that one connection holds, as the classes of this folder record it.

#include <cstdint>

#include "base/clock.h"
#include "base/memory/memory_account.h"

namespace warren::broker {

/// Times are those of BrokerEnv::running_ms.
struct ClientMemory {
  /// Kept by BodyRoom.
  struct Body {
    MemoryCharge charge;  ///< the received part, and the missing part while that is promised
    std::uint64_t received{0};
    std::uint64_t prompt_bytes{0};  ///< of the last bodies that arrived without delay
    Millis promised_ms{0};          ///< 0 = this body has had no promise
    Millis heard_ms{0};
    bool is_promised{false};
  };
  /// Kept by DeliveryRoom.
  struct Output {
    MemoryCharge grant;            ///< for the next delivery
    std::uint64_t slow_until{0};   ///< the bytes sent when the client was last found slow
    std::uint64_t reviewed_at{0};  ///< the bytes sent at the last review
    Millis granted_ms{0};
    Millis stalled_since{0};  ///< 0 = the client has read since the last review
  };
  /// Kept by TransactionRoom.
  struct Transactions {
    std::uint64_t bytes{0};
    Millis grown_ms{0};
    bool has_published_in_alarm{false};  ///< outside a transaction
  };

  MemoryCharge objects;  ///< the connection, its channels and its consumers
  MemoryCharge unread_input;
  Body body;
  Output output;
  Transactions transactions;
};

}  // namespace warren::broker
