#pragma once
// Limits how many large bodies are received at the same time. Without a limit, many incomplete
// messages fill the memory, and none of them can leave it before still more has been received.

#include <cstdint>
#include <deque>
#include <map>
#include <vector>

#include "base/clock.h"

namespace warren::broker {

/// Says whether the node goes on receiving a partial body during a memory alarm.
enum class InAlarm : std::uint8_t { stops, continues };

/// A client reserves the size of its body, and waits in order of arrival while that does not fit.
/// A slow client loses its reservation, and a body that never fits is admitted alone after
/// kSettleMs, so every wait ends. Owner: FlowControl.
class LargeBodyAdmission {
 public:
  /// Smaller bodies need no reservation. A client must also send this much in kPatienceMs.
  static constexpr std::uint64_t kLargeBytes = 1 << 20;
  static constexpr Millis kPatienceMs = 1'000;
  /// The time in which a node stores the last body and returns its memory to the system.
  static constexpr Millis kSettleMs = 1'000;
  /// A body that no alarm stops counts against the limit until its client is silent for this long.
  static constexpr Millis kSilenceMs = 10'000;

  /// Sets the number of bytes that all reservations together may have.
  void set_room(std::uint64_t bytes) { room_ = bytes; }
  /// Sets the number of bytes that the admitted bodies may still add to the memory in use.
  void set_limit(std::uint64_t bytes) { limit_ = bytes; }
  /// Whether the client may send more of its body. `missing` is the rest of the body, and
  /// `received` is the total of bytes received from the client.
  bool may_send(std::uint64_t client, std::uint64_t missing, std::uint64_t received, Millis now,
                InAlarm in_alarm = InAlarm::stops);
  bool is_admitted(std::uint64_t client) const;
  bool is_waiting(std::uint64_t client) const;
  /// Forgets a client that has completed or abandoned its body.
  void forget(std::uint64_t client);
  /// Ends the reservations of slow clients, and returns the waiting clients that may now send.
  std::vector<std::uint64_t> admit(Millis now);
  /// Call instead of admit() while the node holds all publishers, so that none counts as slow.
  void excuse_delay(Millis now);
  bool has_waiting() const { return !waiting_.empty(); }

 private:
  struct Body {
    std::uint64_t reserved{0};  ///< 0 when the reservation has ended
    std::uint64_t missing{0};
    std::uint64_t received{0};  ///< from the client, at `progress_ms`
    std::uint64_t overdue{0};   ///< a value of `received` that lies well behind the body
    Millis progress_ms{0};
    Millis heard_ms{0};  ///< when `missing` last changed
    InAlarm in_alarm{InAlarm::stops};
    bool admitted{false};
  };
  std::uint64_t promised(Millis now) const;
  bool fits(const Body& body, Millis now);
  void reserve(Body& body, Millis now);

  std::map<std::uint64_t, Body> bodies_;  ///< by client
  std::deque<std::uint64_t> waiting_;
  std::uint64_t reserved_{0};  ///< by the admitted bodies
  std::uint64_t room_{~std::uint64_t{0}};
  std::uint64_t limit_{~std::uint64_t{0}};
  Millis busy_ms_{0};  ///< the last time at which an admitted body was seen
};

}  // namespace warren::broker
