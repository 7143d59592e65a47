#include "cluster/metadata/leases/freshness_gate.h"

#include "cluster/metadata/leases/leases.h"

namespace warren::metadata {

Freshness FreshnessGate::freshness() const {
  const Leases& leases = links_.leases;
  if (leases.is_held()) return {};
  // One of two voters gets no lease without the other, which cannot change anything either.
  if (lacks_majority_ && leases.blocks_majority()) return {};
  return {false, leases.lapsed_ms() < patience_ms_ + excused_ms_, leases.knows_newer()};
}

void FreshnessGate::turn(bool lacks_majority) {
  const bool has_changed = std::exchange(lacks_majority_, lacks_majority) != lacks_majority;
  const Millis lapsed_ms = links_.leases.lapsed_ms();
  if (lacks_majority || patience_ms_ == 0 || lapsed_ms < excused_ms_)
    excused_ms_ = 0;
  else if (has_changed)
    excused_ms_ = lapsed_ms;
  if (waiting_.empty() || (!has_changed && freshness().is_worth_waiting)) return;
  for (auto& again : std::exchange(waiting_, {})) links_.post(std::move(again));
}

void FreshnessGate::stop() {
  patience_ms_ = 0;
  turn(lacks_majority_);
}

}  // namespace warren::metadata
