#pragma once
// Tells publishes and logins whether this node's catalogue is current, and keeps those that wait
// for a lease. Pure. Owner: the loop's thread.

#include <functional>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "cluster/metadata/leases/freshness.h"

namespace warren::metadata {

class Leases;

/// Bounds: each channel, login or request waits once, and for at most `patience_ms`. That time
/// begins anew when the node regains its majority, because its lease follows a moment later.
class FreshnessGate {
 public:
  struct Links {
    const Leases& leases;
    std::function<void(std::function<void()>)> post;
  };

  FreshnessGate(Links links, Millis patience_ms)
      : links_(std::move(links)), patience_ms_(patience_ms) {}

  Freshness freshness() const;
  /// Posts `again` when waiting has no more use, or when the node has lost its majority.
  void await(std::function<void()> again) { waiting_.push_back(std::move(again)); }
  /// Call after Leases::turn.
  void turn(bool lacks_majority);
  /// Ends all waits, and allows no further one.
  void stop();

 private:
  Links links_;
  Millis patience_ms_;
  Millis excused_ms_{0};  // the part of the lapse in which the node had no majority
  bool lacks_majority_{false};
  std::vector<std::function<void()>> waiting_;
};

}  // namespace warren::metadata
