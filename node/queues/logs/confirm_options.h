#pragma once
// A node's settings for the discs that a confirm waits for.

#include <cstddef>

#include "base/clock.h"
#include "base/defaults/broker.h"
#include "base/defaults/silence.h"

namespace warren::queue_logs {

struct ConfirmOptions {
  /// A confirm waits for all copies, unless a policy says otherwise (confirm-after).
  bool all_copies{defaults::kConfirmAfter == "all-disc"};
  /// The default for the policy key min-confirm-discs. It is capped at the number of replicas that
  /// a queue should have.
  std::size_t least_discs{defaults::kMinConfirmDiscs};
  /// A copy that runs and keeps a confirm waiting for this long is no longer waited for.
  Millis patience_ms{defaults::kFsyncDeadlineMs + defaults::kSuspectMaxMs};
  /// In a cluster with a witness, a data node whose syncs take this long counts as failed.
  Millis failed_disc_ms{defaults::kFsyncDeadlineMs};
};

}  // namespace warren::queue_logs
