#pragma once
// The facts with which a queue accounts for its messages: their age, their fate, and the reason why
// they do not move.

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>

#include "base/clock.h"

namespace warren::broker {

enum class DeathReason : std::uint8_t { rejected, expired, maxlen, delivery_limit };

/// Messages that died, by reason.
struct Deaths {
  std::array<std::uint64_t, 4> by_reason{};

  std::uint64_t& operator[](DeathReason reason) {
    return by_reason[static_cast<std::size_t>(reason)];
  }
  std::uint64_t operator[](DeathReason reason) const {
    return by_reason[static_cast<std::size_t>(reason)];
  }
  std::uint64_t sum() const { return by_reason[0] + by_reason[1] + by_reason[2] + by_reason[3]; }
  bool operator==(const Deaths&) const = default;
};

/// Counts each message once when it enters the queue, and once when it leaves.
/// Invariant: `initial` + `received` = departed() + the ready and unacknowledged messages.
struct MessageAccount {
  Millis since_ms{0};        ///< the wall time at which this node began to serve the queue
  std::uint64_t initial{0};  ///< messages that the queue had at that time
  std::uint64_t received{0};
  std::uint64_t acknowledged{0};  ///< also those delivered without acknowledgements
  std::uint64_t purged{0};
  std::uint64_t removed{0};  ///< one by one, by an operator or to follow a primary cluster
  Deaths discarded;          ///< without a dead-letter exchange
  Deaths dead_lettered;
  // These messages have never entered the queue.
  std::uint64_t refused{0};  ///< at a length limit
  std::uint64_t duplicates{0};
  /// These have entered it, although the deduplication window knew their ids with other content.
  std::uint64_t reused_ids{0};
  /// No messages, but fingerprints that had to leave the deduplication window before their time.
  std::uint64_t forgotten_early{0};

  std::uint64_t departed() const {
    return acknowledged + purged + removed + discarded.sum() + dead_lettered.sum();
  }
};

/// The reason why a queue is stuck.
enum class Stall : std::uint8_t {
  none,
  no_consumer,
  hung_consumer,
  idle_consumers,
  returned_message
};
inline constexpr std::array kStalls{Stall::no_consumer, Stall::hung_consumer, Stall::idle_consumers,
                                    Stall::returned_message};

/// The reason why messages are meant to stay in a queue without being consumed.
enum class Parking : std::uint8_t {
  none,
  retry,
  dead_letters,
  offline_session,
  copy,
  stream,
  policy
};

/// The limit of a policy for which the ready messages wait.
enum class PaceLimit : std::uint8_t { none, rate, unacked };

/// The names in listings and metrics; "" for `none`.
constexpr const char* stall_name(Stall stall) {
  return std::array{"", "no_consumer", "hung_consumer", "idle_consumers", "returned_message"}.at(
      static_cast<std::size_t>(stall));
}
constexpr const char* parking_name(Parking parking) {
  return std::array{"", "retry", "dead_letters", "offline_session", "copy", "stream", "policy"}.at(
      static_cast<std::size_t>(parking));
}
constexpr const char* pace_limit_name(PaceLimit limit) {
  return std::array{"", "max-delivery-rate", "max-unacked"}.at(static_cast<std::size_t>(limit));
}

struct QueueProgress {
  /// The wall time at which the oldest message arrived; 0 if there is none, or it is not known yet.
  Millis oldest_arrived_ms{0};
  Stall stall{Stall::none};
  Parking parking{Parking::none};
  PaceLimit limit{PaceLimit::none};

  /// Requires: oldest_arrived_ms != 0. Another node's clock may have been ahead.
  Millis age_ms(Millis wall_ms) const {
    return wall_ms > oldest_arrived_ms ? wall_ms - oldest_arrived_ms : 0;
  }
  bool operator==(const QueueProgress&) const = default;
};

/// The details of a Stall.
struct StallEvidence {
  Millis lasted_ms{0};
  std::uint64_t position{0};  ///< of the message that is held or returned
  std::uint64_t count{0};     ///< the messages that the consumer holds, or the returns
  std::string consumer_tag, channel_name, user;  ///< empty without a consumer
};

}  // namespace warren::broker
