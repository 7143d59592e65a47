#pragma once
// The timers of a client's connection: the time for its login, the limit of its silence, and the
// interval of the node's heartbeats. Pure.

#include <cstddef>
#include <cstdint>

#include "base/clock.h"
#include "node/clients/protocol.h"

namespace warren::broker {

/// A client is charged only for time in which the node listened to it. Three kinds of time do not
/// count: the node did not run, the node held the input back, or the input waited in the socket.
/// Owner: the connection.
class ConnectionTimers final {
 public:
  /// The interval of Protocol::tick.
  static constexpr Millis kTickMs = 500;

  enum class Due : std::uint8_t {
    nothing,
    heartbeat,  ///< the node must send one
    deadline,   ///< the time of expect_within() has passed
    silence,    ///< the client has been silent for too long
  };
  /// The state of the connection at a tick.
  struct State {
    bool held{false};  ///< the node does not read for a reason of its own, such as an alarm
    std::size_t unsent{0};
    std::size_t output_max{0};  ///< as Protocol::output_max

    /// The socket may be unread because the client does not take its output.
    bool backed_up() const { return unsent > output_max / 2; }
  };

  /// The client has `login_ms` from `now` on, as with expect_within().
  ConnectionTimers(Millis now, Millis login_ms)
      : ticked_at_(now), heard_at_(now), sent_at_(now), step_began_(now), step_ms_(login_ms) {}

  /// Gives the client `limit` for a step, such as the answer to a close. Other input does not
  /// extend that time.
  void expect_within(Millis now, Millis limit) {
    step_began_ = now;
    step_ms_ = limit;
    step_reads_ = 0;
  }
  /// The client has completed the login or the step.
  void end_step() { step_ms_ = kNoStep; }
  /// The client expects bytes every `send_ms`, and may be silent for `silence_ms`. The value 0
  /// turns either timer off.
  void set_heartbeats(Millis now, Millis send_ms, Millis silence_ms) {
    heard_at_ = now;
    send_ms_ = send_ms;
    silence_ms_ = silence_ms;
  }

  void heard(Millis now) {
    heard_at_ = now;
    unread_ = 0;
    step_reads_ += step_reads_ < kStepReadsMax ? 1 : 0;
  }
  /// A client whose output is backed up shows that it is alive by taking some of it.
  void sent(Millis now, const State& state) {
    sent_at_ = now;
    if (state.backed_up()) heard_at_ = now;
  }
  /// Call every kTickMs. The driver is asked only when a limit has been reached.
  Due tick(Millis now, const State& state, const SessionDriver& driver);

 private:
  static constexpr Millis kNoStep = -1;
  /// After this many reads a step gets no more time, so a peer cannot prolong it by sending.
  static constexpr std::uint32_t kStepReadsMax = 256;

  void discount_stall(Millis now);
  bool step_is_late(Millis now, const State& state, const SessionDriver& driver);
  bool is_silent(Millis now, const State& state, const SessionDriver& driver);

  Millis ticked_at_, heard_at_, sent_at_;
  Millis step_began_, step_ms_;
  Millis send_ms_{0}, silence_ms_{0};
  std::uint32_t step_reads_{0};
  std::size_t unread_{0};  // in the socket at the last check, if nothing has been read since
};

}  // namespace warren::broker
