#pragma once
// The facts with which the broker consults the table of cluster/membership/silence.h. Pure. Owner:
// LocalOwners.

#include <cstdint>
#include <set>

#include "base/defaults/broker.h"
#include "base/defaults/silence.h"
#include "cluster/membership/silence.h"

namespace warren::broker {

class SilentMembers {
 public:
  void set_limits(const membership::SilenceLimits& limits) { limits_ = limits; }
  void on_process_ended(std::uint64_t member) { ended_.insert(member); }
  void revoke_end(std::uint64_t member) { ended_.erase(member); }

  Millis wait_before(membership::Reaction reaction) const {
    return membership::wait_before(reaction, limits_);
  }
  bool is_due(membership::Reaction reaction, std::uint64_t member, Millis silent_ms) const {
    return membership::is_due(reaction, {silent_ms, ended_.contains(member)}, limits_);
  }

 private:
  /// The node replaces these with its settings.
  membership::SilenceLimits limits_{.suspect_max_ms = defaults::kSuspectMaxMs,
                                    .consumer_grace_ms = defaults::kConsumerGraceMs,
                                    .net_ticktime_ms = defaults::kNetTicktimeS * 1000};
  std::set<std::uint64_t> ended_;
};

}  // namespace warren::broker
