#pragma once
// The standby's steps of a switchover: catch up, stop the primary's clients, copy the rest, and
// have the primary step down. The standby may be promoted only after that. Pure.

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "node/standby/link/follower.h"

namespace warren::standby {

/// Owner: the connection, whose follower it watches.
class Switchover {
 public:
  /// The clients are stopped only when the standby is at most this far behind.
  static constexpr Millis kCloseEnoughMs = 3000;
  /// After this long without clients the switchover is given up.
  static constexpr Millis kPauseMaxMs = 20'000;
  /// The primary serves its clients again by itself after this long.
  static constexpr Millis kPrimaryWaitsMs = 30'000;

  struct Options {
    std::vector<std::string> addresses;  ///< of this cluster, for the former primary
    bool given{false};                   ///< the operator has named them
    bool force{false};                   ///< go on although transient messages cannot be copied
    Millis catch_up_until{0};
  };

  /// `done` is called once, unless this object is destroyed first. Success means that the primary
  /// has become a standby of this cluster.
  Switchover(SiteEnv& env, Conversation& primary, const Follower& follower, Options options,
             Done done)
      : env_(env),
        primary_(primary),
        follower_(follower),
        options_(std::move(options)),
        done_(std::move(done)) {}

  void tick();
  /// When the primary was asked to stop its clients; 0 before that.
  Millis paused_at() const { return paused_at_; }
  /// The primary has been asked to step down, and may have done so.
  bool may_have_happened() const { return step_ == Step::handing_over; }

 private:
  enum class Step : std::uint8_t { catching_up, freezing, copying_rest, handing_over, over };

  void freeze();
  void hand_over();
  void give_up(const Error& why);

  SiteEnv& env_;
  Conversation& primary_;
  const Follower& follower_;
  const Options options_;
  const Done done_;
  Step step_{Step::catching_up};
  Millis paused_at_{0}, quiet_at_{0};
  const std::shared_ptr<char> alive_{std::make_shared<char>()};
};

}  // namespace warren::standby
