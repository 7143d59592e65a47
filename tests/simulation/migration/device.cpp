#include "tests/simulation/migration/device.h"

#include <algorithm>
#include <utility>

#include "node/protocols/mqtt/state/entries.h"
#include "node/wire/mqtt/topic.h"

namespace warren::simulation::sites {

constexpr mqtt::Version kDeviceVersion = mqtt::Version::v311;

void Device::begin_session() {
  constexpr std::size_t kConnectFlagsAt = 9, kSessionPresentAt = 2;
  std::string connect = migration::connect_packet(kDeviceVersion, name_, "guest", "guest");
  connect[kConnectFlagsAt] = '\xC0';  // a login, and no clean session
  output_.emplace().append(connect);
  input_.clear();
  unacknowledged_.clear();
  on_answer_ = [this] {
    if (binding_keys_.empty()) return subscribe();
    if (input_[kSessionPresentAt] == 0)
      throw Violation{"session-is-kept",
                      fmt::format("{} has no session on {}", name_, site().name)};
  };
}

void Device::take_bytes(std::string_view bytes) {
  for (input_ += bytes;;) {
    const auto packet = migration::decode_server_packet(input_, kDeviceVersion);
    if (!packet) return fail();
    if (packet->size == 0) return;
    take_packet(*packet);
    input_.erase(0, packet->size);
  }
}

void Device::take_packet(const migration::ServerPacket& packet) {
  if (packet.type != mqtt::PacketType::publish) return std::exchange(on_answer_, nullptr)();
  std::string key(packet.publish.topic);
  std::ranges::replace(key, '/', '.');
  unacknowledged_[packet.publish.id] =
      history_.identify(site(), queue(), packet.publish.payload, {"amq.topic", key});
}

void Device::work() {
  for (const auto& [id, message] : std::exchange(unacknowledged_, {})) {
    history_.note_consumed(message, site());
    mqtt::write_acknowledgement(*output_, kDeviceVersion, mqtt::PacketType::puback, {id});
  }
  if (on_answer_ || (!retained_.empty() && world_.prng.chance(2, 3))) return;
  world_.prng.chance(1, 6) ? subscribe() : retain();
}

void Device::subscribe() {
  const std::string key =
      binding_keys_.empty() ? queue() + ".*" : fmt::format("extra.{}.*", ++last_number_);
  const std::string filter = mqtt::to_filter(key);
  output_->append(migration::filter_packet(kDeviceVersion, {&filter, 1}, std::uint8_t{1}));
  on_answer_ = [this, key] {
    world_.trace("{} has subscribed to {} on {}", name_, key, site().name);
    binding_keys_.insert(key);
  };
}

void Device::retain() {
  const std::string topic = retained_topic(site()), payload = std::to_string(++last_number_);
  mqtt::write_publish(
      *output_, kDeviceVersion,
      {.topic = topic, .payload = payload, .properties = {}, .id = 1, .qos = 1, .retain = true},
      nullptr);
  on_answer_ = [this, topic] {
    world_.trace("{} retains {}", topic, last_number_);
    retained_[topic] = last_number_;
  };
}

void Device::check(const Cluster& site) const {
  if (retained_.empty()) throw Violation{"liveness", name_ + " has never published"};
  std::set<std::string> missing = binding_keys_;
  for (const metadata::BindingDef& binding : site.catalogue().bindings_to("/", queue(), true))
    missing.erase(binding.routing_key);
  if (!missing.empty())
    throw Violation{"session-is-kept", fmt::format("{} lacks the subscription {} on {}", name_,
                                                   *missing.begin(), site.name)};
  const auto& state = *broker::mqtt_state::state_of(site.catalogue(), "/");
  for (const auto& [topic, number] : retained_) {
    const auto* entry = state.find(metadata::kRetainedEntry + topic);
    const std::string found(entry == nullptr ? "0"
                                             : broker::MessageView(entry->value.data()).body());
    if (std::stoull(found) < number)
      throw Violation{"last-retained-arrives", fmt::format("{} has {} in {} instead of {}",
                                                           site.name, found, topic, number)};
  }
}

}  // namespace warren::simulation::sites
