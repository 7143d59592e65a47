#pragma once
// Finds the queues in which the old broker's consumers let their rejected messages wait. Pure, and
// safe on any thread.

#include "node/migration/core/estate.h"

namespace warren::migration {

/// Sets OldQueue::holds_retries and delays_retries. Requires: the queues have their consumers.
///
/// The keys of bindings are not compared, so a queue that no message reaches may be marked too.
void mark_retry_queues(Estate& estate);

}  // namespace warren::migration
