#pragma once
// The periods during which this node took samples. A series repeats its last value until the next
// one, which is valid only within these periods. Pure.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>

#include "node/stats/track.h"

namespace warren::server {

/// Units: seconds since 1970. Bound: the last 256 stretches; older times count as not sampled.
class SampledTimes {
 public:
  void note(std::int64_t wall_s, std::int64_t interval_s) {
    const std::int64_t step = kBasicRetention[0].step_s;
    const std::int64_t from = wall_s / step * step;
    if (!stretches_.empty() && from < stretches_.back().from) clear();  // the clock was set back
    if (stretches_.empty() || wall_s > stretches_.back().until) stretches_.push_back({from, 0});
    stretches_.back().until = wall_s + 2 * std::max(interval_s, step);
    if (stretches_.size() > kStretchesMax) stretches_.pop_front();
  }
  void clear() { stretches_.clear(); }

  bool covers(std::int64_t wall_s) const {
    const auto stretch = std::ranges::lower_bound(stretches_, wall_s, {}, &Stretch::until);
    return stretch != stretches_.end() && stretch->from <= wall_s;
  }

 private:
  static constexpr std::size_t kStretchesMax = 256;
  struct Stretch {
    std::int64_t from, until;
  };
  std::deque<Stretch> stretches_;
};

}  // namespace warren::server
