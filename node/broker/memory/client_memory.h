#pragma once
// The memory that one connection holds, as the classes of this folder record it.

#include <cstdint>

#include "base/clock.h"
#include "base/memory/memory_account.h"

namespace warren::broker {

/// A body above this size must also fit into the measured memory of every node.
inline constexpr std::uint64_t kLargeBodyBytes = 1 << 20;

/// Times are those of BrokerEnv::running_ms.
struct ClientMemory {
  /// Kept by BodyRoom. The fields `input_*` are values of SessionTraffic::recv_oct.
  struct Body {
    /// The stage of a large body. A slow one goes on without a reservation.
    enum class Stage : std::uint8_t { none, waiting, reserved, slow };

    MemoryCharge charge;  ///< the received part, and the missing part while that is promised
    std::uint64_t received{0};
    std::uint64_t missing{0};      ///< of the most complete message, if that is large or stopped
    std::uint64_t reservation{0};  ///< the missing bytes with which a large body was announced
    std::uint64_t input_at_start{0}, input_at_progress{0}, input_at_stop{0};
    std::uint64_t prompt_bytes{0};  ///< of the last bodies that arrived without delay
    Millis promised_ms{0};          ///< 0 = this body has had no promise
    Millis heard_ms{0};
    Millis progress_ms{0};            ///< when the client had last sent another kLargeBodyBytes
    std::uint32_t wasted_chances{0};  ///< to complete a message during this alarm
    Stage stage{Stage::none};
    bool is_promised{false};
    bool began_before_alarm{false};
    bool stops_in_alarm{false};
    bool is_stopped{false};  ///< it waits for a chance to be completed during an alarm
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
