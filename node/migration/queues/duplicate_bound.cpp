#include "node/migration/queues/duplicate_bound.h"

#include <algorithm>
#include <bit>

namespace warren::migration {

namespace {

/// RabbitMQ delivers beyond the prefetch count only after the queue has applied acknowledgements.
/// This cluster does so before they are committed, so the prefetch count is no limit here.
std::uint64_t limited(Side from, std::uint64_t messages) {
  return from == Side::old ? std::min<std::uint64_t>(messages, kPrefetchMax) : messages;
}

}  // namespace

std::uint64_t DuplicateBound::in_doubt(Side from) {
  return limited(from, origin(from).recent + origin(from).older);
}

bool DuplicateBound::admit(Side from, std::uint32_t count) {
  Origin& side = origin(from);
  side.recent += count;
  const bool is_covered = duplicates_ + in_doubt(Side::old) + in_doubt(Side::here) <= ceiling_;
  side.waiting = is_covered ? 0 : count;
  side.recent -= side.waiting;
  return is_covered;
}

void DuplicateBound::note_fault(Side side) {
  duplicates_ += in_doubt(side);
  origin(side) = {.expected = limited(side, origin(side).expected + in_doubt(side))};
}

void DuplicateBound::note_repeats(Side from, std::uint32_t count) {
  const auto counted = std::min<std::uint64_t>(count, origin(from).expected);
  origin(from).expected -= counted;
  duplicates_ += count - counted;
}

void DuplicateBound::note_healthy(Side side, Millis now, std::uint64_t held) {
  constexpr Millis kPeriodMs = 5000;
  Origin& healthy = origin(side);
  if (now < healthy.period_ends_at) return;
  healthy.period_ends_at = now + kPeriodMs;
  const std::uint64_t all = healthy.recent + healthy.older;
  held = std::min(held, all);
  healthy.older = std::min(healthy.recent, all - held);
  healthy.recent = held;
}

bool DuplicateBound::is_at_rest() const {
  return std::ranges::all_of(
      origins_, [](const Origin& side) { return side.recent + side.older + side.waiting == 0; });
}

/// The headroom lets a steady flow go on without waiting for the catalogue.
std::uint64_t DuplicateBound::propose_ceiling() {
  proposed_ = duplicates_;
  for (const Side from : {Side::old, Side::here})
    proposed_ += limited(from, std::bit_floor(3 * (in_doubt(from) + origin(from).waiting)));
  ceiling_ = std::min(ceiling_, proposed_);
  return proposed_;
}

}  // namespace warren::migration
