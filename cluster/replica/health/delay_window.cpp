#include "cluster/replica/health/delay_window.h"

#include <algorithm>
#include <functional>
#include <utility>

namespace warren::replica {

void DelayWindow::note(Millis value, Millis now) {
  // The step differs from the 100 ms period of a processor quota, so samples meet all its phases.
  constexpr Millis kStepMs = 80, kMostSteps = 6;
  const Millis step = now / kStepMs;
  const Millis count = std::min(step - std::exchange(step_, step), kMostSteps);
  if (count <= 0) return;
  std::copy_backward(samples_.begin(), samples_.end() - count, samples_.end());
  std::fill_n(samples_.begin(), count, value);
}

Millis DelayWindow::peak() const { return std::max(recent(10), overall(10)); }

Millis DelayWindow::reached(std::size_t samples, std::size_t percent) const {
  auto sorted = samples_;
  const std::size_t rank = (samples - 1) * percent / 100;
  std::nth_element(sorted.data(), sorted.data() + rank, sorted.data() + samples, std::greater<>());
  return sorted[rank];
}

}  // namespace warren::replica
