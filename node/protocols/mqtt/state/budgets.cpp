#include "node/protocols/mqtt/state/budgets.h"

#include <fmt/format.h>

#include "node/broker/broker.h"
#include "node/protocols/mqtt/state/entries.h"
#include "node/protocols/mqtt/state/sessions.h"

namespace warren::broker::mqtt_state {

StateBytes used_bytes(const metadata::Catalogue& catalogue) {
  StateBytes used;
  for (const auto& [name, vhost] : catalogue.vhosts()) {
    const metadata::ClientState& state = vhost.client_state;
    used.retained += state.bytes(kRetained);
    used.sessions += state.bytes(kSession) + state.bytes(kPacket) + state.bytes(kOutbox);
  }
  return used;
}

StateBytes budgets_of(Broker& broker) { return sessions_of(broker).budgets(); }

Result<void> check_budget(const metadata::Catalogue& catalogue, const Change& change,
                          StateBytes budgets) {
  if (!catalogue.has_flag(metadata::kClientStateFlag) || !catalogue.has_flag(kNativeMessagesFlag))
    return make_error(Errc::unsupported, "MQTT needs the feature flags mqtt and native_messages");
  const metadata::ClientState* own = state_of(catalogue, change.vhost);
  for (const Entry& entry : change.put) {
    const Entry* former = own == nullptr ? nullptr : own->find(entry.key);
    if (former != nullptr && entry.value.size() <= former->value.size()) continue;
    const bool retained = entry.key.front() == kRetained;
    const auto part = retained ? &StateBytes::retained : &StateBytes::sessions;
    const std::uint64_t freed = former == nullptr ? 0 : metadata::ClientState::bytes_of(*former);
    if (used_bytes(catalogue).*part + metadata::ClientState::bytes_of(entry) >
        budgets.*part + freed)
      return make_error(
          Errc::exhausted,
          fmt::format("the cluster keeps at most {} bytes of {}", budgets.*part,
                      retained ? "retained messages (mqtt.retained_messages_max_bytes)"
                               : "MQTT sessions (mqtt.sessions_max_bytes)"));
  }
  return {};
}

Result<void> check_budget(Broker& broker, const Change& change) {
  return check_budget(broker.catalogue(), change, budgets_of(broker));
}

}  // namespace warren::broker::mqtt_state
