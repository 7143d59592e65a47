#pragma once
// The policy key `protected`, which keeps clients and tools from deleting or purging a queue.

#include "node/broker/policies/policy.h"

namespace warren::broker {

class Broker;

/// Null if the queue is not protected. An exclusive queue never is, because it belongs to one
/// client.
const metadata::PolicyDef* protecting_policy(const metadata::QueueDef& queue,
                                             const AppliedPolicies& policies);

/// Errors: conflict, naming the queue and its policy.
Result<void> check_unprotected(const Broker& broker, const metadata::QueueDef& queue);
/// The same for the queues that a request would delete. The broker ends expired queues and sessions
/// with DeleteQueues, which always passes.
Result<void> check_deletion(const Broker& broker, const metadata::Command& command);

}  // namespace warren::broker
