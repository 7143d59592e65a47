#include "node/queues/logs/comparison_pace.h"

#include <algorithm>
#include <utility>

namespace warren::queue_logs {

ComparisonPace::Charge::Charge(ComparisonPace* pace) : pace_(pace) {
  if (pace_ != nullptr && pace_->depth_++ == 0) pace_->settled_at_us_ = pace_->host_.processor_us();
}

ComparisonPace::Charge::~Charge() {
  if (pace_ != nullptr && --pace_->depth_ == 0) pace_->settle();
}

void ComparisonPace::settle() {
  const std::int64_t now = host_.processor_us();
  used_us_ += now - std::exchange(settled_at_us_, now);
}

Millis ComparisonPace::take_pause(Millis longest) {
  // The share is 0.05 % of a core. The calls, the reads and the peers cost several times as much.
  constexpr Millis kPauseMsPerUs = 2;
  constexpr Millis kShortestMs = 50;
  if (depth_ != 0) settle();
  return std::min(longest, std::max(kShortestMs, std::exchange(used_us_, 0) * kPauseMsPerUs));
}

}  // namespace warren::queue_logs
