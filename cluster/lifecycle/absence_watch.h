#pragma once
// Decides when another member is down, whether its process has ended, and when its queues are
// deleted. The waits come from membership/silence.h.

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>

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
  /// The question to the other members whether they still hear the absent one.
  struct Inquiry {
    Millis repeat_at{0};
    bool nobody_hears{false};
  };
  struct Absence {
    Millis since{0};
    bool given_up{false};       ///< the app was told that the member is down
    bool end_reported{false};   ///< the app was told that its process has ended
    bool drop_proposed{false};  ///< the deletion of its transient queues is under way or done
    std::shared_ptr<Inquiry> inquiry;
  };

  void react(const metadata::MemberDef& member, Absence& absence);
  bool confirm_end(const metadata::MemberDef& member, Absence& absence);
  std::shared_ptr<Inquiry> ask_who_hears(const std::string& name);
  void drop_queues_of(std::uint64_t member);

  Host& host_;
  membership::OperationsEnv& env_;
  std::map<std::uint64_t, Absence> absent_;
  std::set<std::uint64_t> seen_;  ///< the other members, as of the last check
  std::shared_ptr<char> alive_{std::make_shared<char>()};
};

}  // namespace warren::lifecycle
