#include "node/broker/obeyed_settings.h"

#include <string_view>
#include <utility>

#include "cluster/metadata/inert.h"
#include "cluster/metadata/remainder.h"
#include "node/broker/broker.h"
#include "node/broker/oversight/queue_protection.h"
#include "node/broker/routing/mqtt_bindings.h"

namespace warren::broker {

/// A queue that was imported has no session until its client connects. The session's key is that of
/// node/protocols/mqtt/state/entries.h.
bool ends_with_session(const metadata::QueueDef& def, const metadata::Catalogue& catalogue) {
  const metadata::Vhost* vhost = catalogue.find_vhost(def.vhost);
  if (vhost == nullptr || !routing::is_mqtt_session_queue(def)) return false;
  const std::size_t prefix = std::string_view(routing::kMqttQueuePrefix).size(),
                    suffix = std::string_view("qos1").size();
  return vhost->client_state.find(
             "s" + def.name.substr(prefix, def.name.size() - prefix - suffix)) != nullptr;
}

QueueSettings active_settings(const metadata::Catalogue& catalogue, const metadata::QueueDef& def,
                              const AppliedPolicies& policies) {
  QueueSettings settings = def.delays ? QueueSettings() : effective_settings(def, policies);
  settings.delays = def.delays;
  settings.paused = def.paused;
  settings.is_remainder = metadata::is_remainder(def);
  if (settings.is_remainder) settings.expires_ms = settings.delivery_limit = std::nullopt;
  // A client may change the expiry of its session, which deletes these queues. So only a policy
  // counts for them.
  if (settings.expires_ms && ends_with_session(def, catalogue)) {
    metadata::QueueDef without_arguments = def;
    without_arguments.arguments = {};
    settings.expires_ms = effective_settings(without_arguments, policies).expires_ms;
  }
  // Otherwise a policy with a wide pattern would delete the queues that another one protects.
  if (settings.expires_ms && protecting_policy(def, policies) != nullptr)
    settings.expires_ms =
        ends_with_session(def, catalogue) ? std::nullopt : effective_settings(def, {}).expires_ms;
  return settings;
}

QueueSettings obeyed_settings(const Broker& broker, const metadata::QueueDef& def,
                              const AppliedPolicies& policies) {
  const metadata::Catalogue& catalogue = broker.catalogue();
  QueueSettings settings = active_settings(catalogue, def, policies);
  if (metadata::is_inert(def, catalogue)) settings = inert_settings(std::move(settings));
  return catalogue.cluster().site.passive() ? passive_settings(std::move(settings)) : settings;
}

Millis obeyed_consumer_timeout(const metadata::Catalogue& catalogue, const metadata::QueueDef& def,
                               const QueueSettings& settings, Millis node_default) {
  // From level 4.3 on, the node's limit applies only to quorum queues.
  const bool has_default = def.type == metadata::QueueType::quorum ||
                           catalogue.cluster().level < metadata::CompatLevel::v4_3;
  return settings.consumer_timeout_ms.value_or(has_default ? node_default : 0);
}

}  // namespace warren::broker
