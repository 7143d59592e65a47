#include "cluster/replica/health/large_probes.h"

#include <algorithm>
#include <utility>

namespace warren::replica {

namespace {

constexpr std::size_t kRoutinePadding = 10'000;  // more than a jumbo frame
constexpr std::size_t kSuspectPadding = 40'000;  // more than the burst of a usual rate limiter
constexpr Millis kRoutineGapMs = 15'000, kSuspectGapMs = 4'000;
/// A large probe that vanishes stalls its connection. If no finding comes of that, as when all
/// links have the fault, the next one is put off for long.
constexpr Millis kVanishedMs = 4'000, kGapAfterVanishingMs = 600'000;

}  // namespace

std::size_t LargeProbes::take_padding(bool is_suspect, Millis now) {
  if (std::exchange(is_suspect_, is_suspect) != is_suspect || next_at_ == 0) {
    next_at_ = now + (is_suspect ? kSuspectGapMs : kRoutineGapMs);
    last_ms_.reset();
    round_trip_ms_ = 0;
  }
  if (sent_at_ || now < next_at_) return 0;
  sent_at_ = now;
  return is_suspect ? kSuspectPadding : kRoutinePadding;
}

void LargeProbes::on_echo(Millis sent_ms, Millis now) {
  if (!sent_at_ || sent_ms < *sent_at_) return;
  const Millis took = now - *std::exchange(sent_at_, std::nullopt);
  if (!is_suspect_) {
    next_at_ = now + (took < kVanishedMs ? kRoutineGapMs : kGapAfterVanishingMs);
    return;
  }
  round_trip_ms_ = std::min(took, std::exchange(last_ms_, took).value_or(took));
  next_at_ = now + std::clamp(4 * took, kSuspectGapMs, kRoutineGapMs);
}

}  // namespace warren::replica
