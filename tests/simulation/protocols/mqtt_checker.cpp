#include "tests/simulation/protocols/mqtt_checker.h"

#include <algorithm>
#include <utility>

namespace warren::simulation {

namespace {

Violation broken_delivery(const char* invariant, const std::string& device,
                          const MqttChecker::Delivery& delivery, const std::string& how) {
  return {invariant, fmt::format("{} got {} with the packet id {} {}", device, delivery.body,
                                 delivery.id, how)};
}

void check_held_id(const std::string& device, const MqttChecker::Delivery& delivery,
                   const std::string& held) {
  if (!held.empty() && held != delivery.body)
    throw broken_delivery("packet-id-is-kept", device, delivery,
                          "while that id belongs to " + held);
}

void check_repetition(const std::string& device, const MqttChecker::Delivery& delivery,
                      const std::string& held, std::uint16_t first_id) {
  if (delivery.qos == 2 && held.empty())
    throw broken_delivery("exactly-once", device, delivery, "a second time");
  if (first_id != delivery.id)
    throw broken_delivery("packet-id-is-kept", device, delivery,
                          fmt::format("after the id {}", first_id));
  if (!delivery.dup)
    throw broken_delivery("repetition-is-marked", device, delivery, "again without DUP");
}

}  // namespace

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
  Known& one = known(delivery.body);
  if (one.withdrawn) throw Violation{"no-will-after-disconnect", delivery.body};
  check_held_id(device, delivery, held);
  const auto [first, is_new] = one.receivers.try_emplace(device, delivery.id);
  // A publisher repeats a QoS 1 message, which is then in the session's queue twice.
  if (!is_new && one.message.qos == 2) check_repetition(device, delivery, held, first->second);
}

void MqttChecker::subscribes(const std::string& device) {
  Walk& walk = walks_[device];
  if (++walk.subscribes > 1) return;
  for (const auto& [topic, kept] : retained_) walk.owed.insert(topic);
}

void MqttChecker::received_retained(const std::string& device, const Delivery& delivery,
                                    const std::string& held) {
  const Message& message = known(delivery.body).message;
  if (!message.retain) throw broken_delivery("retained-is-newest", device, delivery, "as retained");
  check_held_id(device, delivery, held);
  Walk& walk = walks_[device];
  walk.owed.erase(message.topic);
  const auto [first, is_new] = walk.ids.try_emplace(delivery.body, delivery.id);
  // Each SUBSCRIBE brings the retained messages anew.
  if (!is_new && walk.subscribes == 1) check_repetition(device, delivery, held, first->second);
}

void MqttChecker::received_shared(const std::string& device, const Delivery& delivery,
                                  const std::string& held, std::function<bool()> undisturbed) {
  Known& one = known(delivery.body);
  check_held_id(device, delivery, held);
  if (!held.empty()) return check_repetition(device, delivery, held, delivery.id);
  // The manual allows a second delivery if the first member's node has been cut off.
  if (one.message.qos == 2 && one.member_undisturbed && one.member_undisturbed())
    throw broken_delivery("exactly-once", device, delivery, "after a member had got it");
  if (!one.member_undisturbed) one.member_undisturbed = std::move(undisturbed);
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
  for (const auto& [body, one] : messages_)
    if (one.promised && group_since_ && *group_since_ < one.message.dialled_at &&
        !one.member_undisturbed)
      return fmt::format("{} (QoS {}) has not come to the group", body, one.message.qos);
  for (const auto& [device, walk] : walks_)
    if (!walk.ids.empty() && !walk.owed.empty())
      return fmt::format("the retained message of {} has not come to {}", *walk.owed.begin(),
                         device);
  return "";
}

std::string MqttChecker::missing_retained() const {
  for (const auto& [topic, kept] : retained_)
    if (!kept.found) return fmt::format("the retained message of {} has not come", topic);
  return "";
}

}  // namespace warren::simulation
