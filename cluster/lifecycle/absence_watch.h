#pragma once
// Decides when another member is down, and ends the consumers and queues that depended on it.

#include <cstdint>
#include <map>
#include <memory>
#include <set>

#include "base/clock.h"
#include "cluster/lifecycle/host.h"

namespace warren::lifecycle {

class AbsenceWatch {
 public:
  explicit AbsenceWatch(Host& host) : host_(host), env_(host.env()) {}

  /// Call on every tick.
  void tick();
  void app_stopped() { absent_.clear(); }
  bool any_absent() const { return !absent_.empty(); }

 private:
  struct Absence {
    Millis since{0};
    bool given_up{false};       ///< the app was told that the member is down
    bool drop_proposed{false};  ///< the deletion of its transient queues is under way or done
  };

  void drop_queues_of(std::uint64_t member);

  Host& host_;
  membership::OperationsEnv& env_;
  std::map<std::uint64_t, Absence> absent_;
  std::set<std::uint64_t> seen_;  ///< the other members, as of the last check
  std::shared_ptr<char> alive_{std::make_shared<char>()};
};

}  // namespace warren::lifecycle
