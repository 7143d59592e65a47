#include "node/net/turn_gathering.h"

#include <algorithm>

namespace warren::server {

bool TurnGathering::take_skip() {
  if (skips_left_ == 0) return false;
  --skips_left_;
  return true;
}

void TurnGathering::end_wait() {
  // A busy node has a few lone turns in a row too, after each sync.
  constexpr int kVainWaitsMin = 8;
  // A sudden burst takes at most this many additional turns.
  constexpr int kSkipsPerWait = 32;
  vain_waits_ = handlers_ > 1 ? 0 : std::min(vain_waits_ + 1, kVainWaitsMin);
  skips_left_ = vain_waits_ == kVainWaitsMin ? kSkipsPerWait : 0;
}

}  // namespace warren::server
