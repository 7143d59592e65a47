#include "cluster/replica/health/host_meter.h"

#include <algorithm>
#include <utility>

namespace warren::replica {

void HostMeter::tick(const Sample& sample, Millis now) {
  constexpr Millis kIntervalMs = 20;
  const Millis gap = ticked_at_ == 0 ? 0 : now - ticked_at_;
  const Millis worked = sample.processor_ms - last_.processor_ms;
  ticked_at_ = now;
  last_ = sample;
  if (probe_ms_) probe_ms_ = std::max(*probe_ms_, sample.stalled_ms);
  syncs_.note(sync_ms(), now);
  reads_.note(sample.read_ms, now);
  lags_.note(std::max<Millis>(0, gap - kIntervalMs), now);
  // A loop that gets half of a processor is busy, and not throttled.
  pauses_.note(std::max<Millis>(0, gap - std::max(kIntervalMs, 2 * worked)), now);
}

bool HostMeter::begin_probe(Millis now) {
  if (probe_ms_ || now < probe_at_) return false;
  probe_ms_ = 0;
  return true;
}

void HostMeter::end_probe(Millis now) {
  // A slow result is checked sooner, so that one slow sync does not stand for a whole second.
  constexpr Millis kEveryMs = 1'000, kSlowMs = 100, kAgainMs = 250;
  last_probe_ms_ = std::exchange(probe_ms_, std::nullopt).value_or(0);
  probe_at_ = now + (last_probe_ms_ >= kSlowMs ? kAgainMs : kEveryMs);
}

Millis HostMeter::sync_ms() const {
  return std::max({last_probe_ms_, probe_ms_.value_or(0), last_.stalled_ms});
}

Vitals HostMeter::vitals() const {
  Vitals vitals;
  vitals.syncs = {syncs_.recent(75), syncs_.peak()};
  vitals.reads = {reads_.recent(75), reads_.peak()};
  vitals.pauses = {pauses_.recent(60), pauses_.peak()};
  vitals.lag_ms = lags_.peak();
  return vitals;
}

}  // namespace warren::replica
