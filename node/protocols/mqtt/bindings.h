#pragma once
// The queues and bindings that stand for a session's subscriptions. The bindings are the only
// stored form of a subscription.

#include <map>
#include <string>
#include <string_view>

#include "cluster/metadata/types.h"
#include "node/wire/mqtt/packets.h"

namespace warren::broker {

struct MqttSubscription {
  mqtt::SubscriptionOptions options;
  std::string queue;  ///< the session's queue that has the binding
  FieldTable arguments;
};
/// By filter, as the client has sent it.
using MqttSubscriptionTable = std::map<std::string, MqttSubscription, std::less<>>;

/// The queue for the session's subscriptions with QoS 0, or for those with QoS 1 and 2.
std::string mqtt_session_queue(std::string_view client_id, bool acknowledged);
/// The queue that the members of a shared subscription consume from.
std::string mqtt_shared_queue(std::string_view filter);

/// Returns the filter against which topics are matched: that of a shared subscription without its
/// group. Requires: the filter is valid.
std::string_view mqtt_matching_filter(std::string_view filter);
/// The binding key of a filter, which has at most 255 bytes.
std::string mqtt_binding_key(std::string_view filter);
/// A binding of version 3.1.1 with QoS 0 or 1 and an ordinary filter has no arguments.
FieldTable mqtt_binding_arguments(std::string_view filter, const mqtt::SubscriptionOptions& options,
                                  mqtt::Version version);
mqtt::SubscriptionOptions mqtt_options_of(const metadata::BindingDef& binding, bool acknowledged);

}  // namespace warren::broker
