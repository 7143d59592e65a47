#pragma once
// Holds back client input after the node has been paused. The other nodes may have considered it
// down, and changed queues and bindings meanwhile. Until the node has caught up, it would route by
// stale metadata and confirm those messages. Pure. Owner: the loop's thread.

#include <cstdint>
#include <functional>
#include <vector>

#include "base/clock.h"

namespace warren::server {

class PauseGuard {
 public:
  /// Calls its argument later, when the node has caught up (true) or cannot do so at the moment.
  using CatchUp = std::function<void(std::function<void(bool)>)>;

  /// For a standalone node, where input is never held.
  PauseGuard() = default;
  /// `limit` is the pause after which the other nodes continue without this one.
  PauseGuard(Millis limit, CatchUp catch_up) : limit_(limit), catch_up_(std::move(catch_up)) {}

  /// Notes that the node is running. Requires: called far more often than `limit` while
  /// `in_cluster`.
  void tick(Millis now, bool in_cluster);
  bool holds(Millis now) {
    if (ran_at_ != 0 && now - ran_at_ > limit_) begin(now);
    return answered_ != asked_;
  }
  /// Requires: holds().
  void then(std::function<void()> go_on) { waiting_.push_back(std::move(go_on)); }

 private:
  void begin(Millis now);

  Millis limit_{0};
  CatchUp catch_up_;
  Millis ran_at_{0};  ///< 0 = pauses are not being watched
  std::uint64_t asked_{0}, answered_{0};
  std::vector<std::function<void()>> waiting_;  ///< one for each socket at most
};

}  // namespace warren::server
