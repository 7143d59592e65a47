#pragma once
// The settings that a queue obeys in this cluster. They follow from its arguments and policies, and
// from the role of the cluster. Pure.

#include "base/clock.h"
#include "node/broker/policies/policy.h"

namespace warren::broker {

class Broker;

/// Whether an MQTT session decides when the queue is deleted.
bool ends_with_session(const metadata::QueueDef& def, const metadata::Catalogue& catalogue);

/// The settings that apply unless the queue is inert or the cluster is a standby.
QueueSettings active_settings(const metadata::Catalogue& catalogue, const metadata::QueueDef& def,
                              const AppliedPolicies& policies);

/// The queue of a delayed exchange also remembers keys, which Broker::settings_for adds.
QueueSettings obeyed_settings(const Broker& broker, const metadata::QueueDef& def,
                              const AppliedPolicies& policies);

/// The time for which a consumer may keep a delivery; 0 = no limit.
Millis obeyed_consumer_timeout(const metadata::Catalogue& catalogue, const metadata::QueueDef& def,
                               const QueueSettings& settings, Millis node_default);

}  // namespace warren::broker
