#pragma once
// Refuses the requests with which a queue could not keep the order of its message groups. Only the
// argument `x-group-by` refuses a client, because a policy may be newer than the application. Pure.

#include "base/result.h"
#include "node/broker/policies/policy.h"

namespace warren::broker {

/// Refuses a new queue if a policy gives it `requeue-to: back`.
/// Errors: invalid_argument (406), with the text.
Result<void> check_grouping_with_policies(const metadata::QueueDef& queue,
                                          const AppliedPolicies& policies);

/// Refuses a consumer without acknowledgements if another client could consume beside it.
/// Requires: the consumer is not exclusive.
/// Errors: invalid_argument (406), with the text.
Result<void> check_auto_ack(const metadata::QueueDef& queue, const AppliedPolicies& policies);

}  // namespace warren::broker
