#include "tests/simulation/protocols/mqtt_checker.h"

#include <algorithm>
#include <utility>

namespace warren::simulation {

MqttChecker::Known& MqttChecker::known(const std::string& body) {
  const auto found = messages_.find(body);
  if (found == messages_.end()) throw Violation{"delivered-was-published", body};
  return found->second;
}

void MqttChecker::subscribed(const std::string& device, Micros now) {
  subscribers_.try_emplace(device, now);
}

void MqttChecker::sent(const std::string& body, Message message) {
  messages_.try_emplace(body, Known{std::move(message), messages_.size()});
}

void MqttChecker::promised(const std::string& body) {
  Known& one = known(body);
  one.promised = true;
  if (!one.message.retain) return;
  std::size_t& newest = retained_[one.message.topic].newest;
  newest = std::max(newest, one.order);
}

void MqttChecker::interrupted(const std::string& body) { known(body).interrupted = true; }

void MqttChecker::withdrawn(const std::string& body) {
  Known& will = known(body);
  will.withdrawn = true;
  if (!will.receivers.empty()) throw Violation{"no-will-after-disconnect", body};
}

void MqttChecker::received(const std::string& device, const Delivery& delivery,
                           const std::string& held) {
  const auto broken = [&](const char* invariant, const std::string& how) {
    return Violation{invariant, fmt::format("{} got {} with the packet id {} {}", device,
                                            delivery.body, delivery.id, how)};
  };
  Known& one = known(delivery.body);
  if (one.withdrawn) throw Violation{"no-will-after-disconnect", delivery.body};
  if (!held.empty() && held != delivery.body)
    throw broken("packet-id-is-kept", "while that id belongs to " + held);
  const auto [first, is_new] = one.receivers.try_emplace(device, delivery.id);
  // A publisher repeats a QoS 1 message, which is then in the session's queue twice.
  if (is_new || one.message.qos < 2) return;
  if (delivery.qos == 2 && held.empty()) throw broken("exactly-once", "a second time");
  if (first->second != delivery.id)
    throw broken("packet-id-is-kept", fmt::format("after the id {}", first->second));
  if (!delivery.dup) throw broken("repetition-is-marked", "again without DUP");
}

void MqttChecker::found_retained(const std::string& topic, const std::string& body) {
  const Known& one = known(body);
  Retained& kept = retained_[topic];
  if (!one.message.retain || one.message.topic != topic ||
      (one.order < kept.newest && !one.interrupted))
    throw Violation{"retained-is-newest", fmt::format("{} has {}", topic, body)};
  kept.found = true;
}

std::string MqttChecker::missing() const {
  for (const auto& [body, one] : messages_)
    for (const auto& [device, since] : subscribers_)
      if (one.promised && since < one.message.dialled_at && !one.receivers.contains(device))
        return fmt::format("{} (QoS {}) has not come to {}", body, one.message.qos, device);
  return "";
}

std::string MqttChecker::missing_retained() const {
  for (const auto& [topic, kept] : retained_)
    if (!kept.found) return fmt::format("the retained message of {} has not come", topic);
  return "";
}

}  // namespace warren::simulation
