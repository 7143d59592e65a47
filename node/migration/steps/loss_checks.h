#pragma once
// The findings of a plan about messages that could be discarded on their way. Pure, and safe on any
// thread.

#include "node/migration/core/amqp_link.h"
#include "node/migration/core/part.h"

namespace warren::migration {

/// Names a queue that has stricter limits on the side `to` than on the other one.
void check_limits(const ObjectName& name, QueueKind kind, const QueueLimits& source,
                  const QueueLimits& target, Side to, Findings& findings);

/// Names the queues whose messages can expire before the migration has taken them.
void check_short_lived_queues(const Estate& estate, Findings& findings);

/// Names the users who cannot publish a returned message again to the exchange that it names.
void check_retry_permissions(const Estate& estate, Findings& findings);

}  // namespace warren::migration
