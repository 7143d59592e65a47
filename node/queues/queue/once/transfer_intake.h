#pragma once
// The target's side of a transfer: it leaves out what has come before, and logs what is new. Pure.

#include <span>
#include <vector>

#include "node/queues/queue/queue_state.h"

namespace warren::broker {

/// Returns the records whose transfers the queue has not taken yet.
std::vector<RecordRef> without_received(QueueState& state, const Transfer& transfer,
                                        std::span<const RecordRef> records);
/// The receipt for the record that stores these messages.
codec::TransferReceipt receipt_for(QueueState& state, const Transfer& transfer,
                                   std::span<const RecordRef> records);

}  // namespace warren::broker
