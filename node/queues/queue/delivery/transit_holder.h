#pragma once
// The holder of a message that a basic.get without acknowledgement is taking to another node.
//
// The client's node repeats its get at a new leader, and ignores a late answer of the former one.
// The message must therefore stay in the queue until that node has it and acknowledges it. The
// queue recognises such a holder only to count the get as the client sent it.

#include "node/queues/queue/queue_api.h"

namespace warren::broker {

/// Ordinary holders are counted up from 1, and kRejected and kReturned also have the next bit.
inline constexpr HolderId kTransitBit = HolderId{1} << 38;

constexpr HolderId transit_holder_of(HolderId holder) { return holder | kTransitBit; }

constexpr bool is_transit_holder(HolderId holder) {
  return (holder & (kTransitBit | kTransitBit << 1)) == kTransitBit;
}

static_assert(!is_transit_holder(kRejected) && !is_transit_holder(kReturned));

}  // namespace warren::broker
