#include "node/http/metrics/metrics_mqtt.h"

#include "node/broker/broker.h"
#include "node/protocols/mqtt/state/budgets.h"

namespace warren::http {

void put_mqtt_state(MetricsText& text, broker::Broker& broker) {
  const auto put = [&](const char* name, const char* help, broker::mqtt_state::StateBytes bytes) {
    text.family(name, Metric::gauge, help);
    text.series(labels({{"kind", "retained_messages"}}), static_cast<double>(bytes.retained));
    text.series(labels({{"kind", "sessions"}}), static_cast<double>(bytes.sessions));
  };
  put("warren_mqtt_state_bytes", "Memory of the MQTT state that the cluster keeps",
      broker::mqtt_state::used_bytes(broker.catalogue()));
  put("warren_mqtt_state_limit_bytes", "Size beyond which this node refuses more MQTT state",
      broker::mqtt_state::budgets_of(broker));
}

}  // namespace warren::http
