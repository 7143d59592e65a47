#pragma once
// The settings that a queue obeys in this cluster. They follow from its arguments and policies, the
// feature flags, and the role of the cluster. Pure.

#include "base/clock.h"
#include "node/broker/policies/policy.h"

namespace warren::broker {

class Broker;

/// The queue of a delayed exchange also remembers keys, which Broker::settings_for adds.
QueueSettings obeyed_settings(const Broker& broker, const metadata::QueueDef& def,
                              const AppliedPolicies& policies);

/// The time for which a consumer may keep a delivery; 0 = no limit.
Millis obeyed_consumer_timeout(const Broker& broker, const metadata::QueueDef& def,
                               const QueueSettings& settings);

}  // namespace warren::broker
