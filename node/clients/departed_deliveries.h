#pragma once
// The way in which deliveries go back when their consumer has ended or timed out, and its channel
// stays open.

#include <cstddef>

#include "node/clients/caller.h"
#include "node/queues/stream/stream_start.h"

namespace warren::broker {

/// From level 4.3 on, such a return is no failure. Below it, only a single delivery is to blame.
inline Settle return_of_departed(const Caller& caller, const metadata::QueueDef& def,
                                 std::size_t deliveries) {
  if (def.level >= metadata::CompatLevel::v4_3 || is_stream(def) ||
      !has_fair_delivery_limit(caller))
    return Settle::requeue;
  if (is_end_excused(caller)) return Settle::recalled;
  return deliveries > 1 ? Settle::abandoned : Settle::requeue;
}

}  // namespace warren::broker
