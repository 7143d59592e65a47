#include "node/protocols/mqtt/state/budgets.h"

#include <fmt/format.h>

#include "node/access/limit_names.h"
#include "node/broker/broker.h"
#include "node/broker/memory/definition_room.h"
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
  if (auto room = check_budget(broker.catalogue(), change, budgets_of(broker)); !room) return room;
  // A small state may always grow, so that the queues of others do not disconnect MQTT clients.
  const std::uint64_t assured = broker.memory().budget() / 8;
  if (check_budget(broker.catalogue(), change, {assured, assured})) return {};
  std::uint64_t bytes = 0;
  for (const Entry& entry : change.put) bytes += metadata::ClientState::bytes_of(entry);
  return reserve_definition(broker, "retained message or MQTT session entry", bytes);
}

Result<void> apply_vhost_limits(const metadata::Catalogue& catalogue, Change& change) {
  const metadata::Vhost* vhost = catalogue.find_vhost(change.vhost);
  if (vhost == nullptr) return {};
  for (const Entry& entry : change.put) {
    const char kind = entry.key.front();
    if (kind != kSession && kind != kRetained) continue;
    const auto most =
        access::limit_of(vhost->def.limits, kind == kSession ? access::kMaxMqttSessions
                                                             : access::kMaxRetainedMessages);
    if (!most) continue;
    change.limits.push_back({kind, *most});
    if (vhost->client_state.count(kind) >= *most && vhost->client_state.find(entry.key) == nullptr)
      return make_error(Errc::exhausted,
                        metadata::full_client_state_text(change.vhost, change.limits.back()));
  }
  return {};
}

void add_if_room(Broker& broker, Change retaining, Change& change) {
  Result<void> room = check_budget(broker, retaining);
  if (room) room = apply_vhost_limits(broker.catalogue(), retaining);
  if (!room)
    return broker.log().warning(LogArea::queue, "an MQTT will is published but not retained: {}",
                                room.error().text);
  for (std::string& key : retaining.erase) change.erase.push_back(std::move(key));
  for (Entry& entry : retaining.put) change.put.push_back(std::move(entry));
  for (const metadata::EntryLimit& limit : retaining.limits)
    change.limits.push_back({limit.kind, limit.most, true});
}

}  // namespace warren::broker::mqtt_state
