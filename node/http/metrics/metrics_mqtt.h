#pragma once
// The metrics of the MQTT state that the cluster keeps.

#include "node/http/metrics/metrics_text.h"

namespace warren::broker {
class Broker;
}

namespace warren::http {

/// Every node holds this state, so a node reports it also without the MQTT plugin.
void put_mqtt_state(MetricsText& text, broker::Broker& broker);

}  // namespace warren::http
