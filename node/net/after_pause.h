#pragma once
// A node that has stood still may have been taken for dead, and queues and bindings may have been
// made without it. Its clients' input waits until it has caught up: else it would route by what it
// knew before, and confirm. Pure. Owner: the loop's thread.

#include <cstdint>
#include <functional>
#include <vector>

#include "base/clock.h"

namespace warren::server {

class AfterPause {
 public:
  /// Calls its argument later, when the node has caught up (true) or cannot do so at the moment.
  using CatchUp = std::function<void(std::function<void(bool)>)>;

  /// Of a node that is alone: nothing ever waits.
  AfterPause() = default;
  /// `limit`: the others go on without a node that stands still for longer.
  AfterPause(Millis limit, CatchUp catch_up) : limit_(limit), catch_up_(std::move(catch_up)) {}

  /// The node runs. Requires: far more often than the limit, while it is `in_cluster`.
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
  Millis ran_at_{0};  ///< 0 = nobody ticks often
  std::uint64_t asked_{0}, answered_{0};
  std::vector<std::function<void()>> waiting_;  ///< one for each socket at most
};

}  // namespace warren::server
