#pragma once
// The notes from which a QueueWatch reports. Owned by a QueueState, from its first message on.

#include <algorithm>
#include <cstdint>

#include "node/queues/queue/queue_api.h"

namespace warren::broker {

/// The oldest message, as far as it was last seen in memory.
struct OldestMessage {
  Position position{0};
  Millis arrived_ms{0};
  bool is_dead_letter{false};

  static OldestMessage of(Position p, const MessageView& message) {
    return {p, static_cast<Millis>(message.timestamp_ms()), (message.flags() & kDeadLettered) != 0};
  }
};

/// Follows one returned message, so that no queue needs a count for each of its messages. A message
/// that always fails soon becomes the oldest of the returned ones. Times are steady.
struct ReturnedMessage {
  Position position{0};  ///< 0 = none
  std::uint64_t returns{0};
  Millis first_ms{0}, last_ms{0};

  /// `logged` is the message's number of returns in the ledger, which not every queue keeps.
  void note(Position p, std::uint32_t logged, Millis now) {
    if (p != position) *this = {p, 0, now, now};
    returns = std::max<std::uint64_t>(returns + 1, logged);
    last_ms = now;
  }
  /// Whether a return of `p` is to be noted.
  bool follows(Position p, Millis now) const {
    constexpr Millis kQuietMs = 60'000;
    return position == 0 || p <= position || now - last_ms > kQuietMs;
  }
};

struct QueueHistory {
  QueueCounters counters;
  /// It lacks the publishes and acknowledgements, which `counters` has.
  MessageAccount account;
  std::uint64_t operator_acks{0};  ///< the part of `counters.ack` that no consumer has sent
  OldestMessage oldest;
  ReturnedMessage returned;
  Millis given_up_ms{0};  ///< see QueueStats::given_up_ms

  // ---- kept by the reviews, in steady time
  Position reading{0};    ///< the message that is being read for its time of arrival
  Millis read_due_ms{0};  ///< no such read starts earlier
  Millis progress_ms{0};  ///< the last time at which no ready message was kept waiting
  std::uint64_t deliveries{0};
  bool had_consumers{false};
  QueueProgress reported;
};

}  // namespace warren::broker
