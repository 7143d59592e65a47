#pragma once
// The mark of a message that was logged only to become a dead letter, because its queue was full.
// Pure. ../formats.md describes the bits.

#include <cstdint>

#include "node/queues/queue/log_codec.h"

namespace warren::broker {

inline codec::Returns mark_of_refusal(std::uint32_t body_bytes) {
  codec::Returns mark = codec::Returns::of_death(0, DeathReason::maxlen, body_bytes);
  mark.until |= codec::Returns::kBeyondLimit;
  return mark;
}

inline bool marks_refusal(const codec::Returns& mark) {
  return mark.dead() && mark.death_reason() == DeathReason::maxlen && mark.beyond_limit();
}

}  // namespace warren::broker
