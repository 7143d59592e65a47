#pragma once
// The checker of the MQTT world. It knows only what the devices have sent and received. Every
// message and every will has a body of its own.

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "tests/simulation/world/world.h"

namespace warren::simulation {

/// Each method throws a Violation if its event breaks an invariant.
class MqttChecker {
 public:
  struct Message {
    std::string topic;
    std::uint8_t qos{2};
    bool retain{false};
    Micros dialled_at{0};  ///< of the connection that sent it first
  };
  struct Delivery {
    std::string body;
    std::uint8_t qos{2};
    std::uint16_t id{0};
    bool dup{false};
  };

  /// A stored session has got its SUBACK. It is owed the messages of all later connections.
  void subscribed(const std::string& device, Micros now);
  /// A PUBLISH, or a CONNECT with a will, was sent.
  void sent(const std::string& body, Message message);
  /// The message has got PUBACK or PUBREC, or the will's device has gone for good.
  void promised(const std::string& body);
  /// The connection has ended before the answer, so the message may take effect at any later time.
  void interrupted(const std::string& body);
  /// The will's device has ended its connection with DISCONNECT 0.
  void withdrawn(const std::string& body);
  /// `held` is the body for which the device has this packet id in use, or "".
  void received(const std::string& device, const Delivery& delivery, const std::string& held);
  /// A stored session sends SUBSCRIBE. Once it has got one of the retained messages that are
  /// promised now, it is owed all of them.
  void subscribes(const std::string& device);
  /// The same as received(), for a retained message.
  void received_retained(const std::string& device, const Delivery& delivery,
                         const std::string& held);
  /// A member of the shared subscription has got its SUBACK.
  void joined(Micros now) { group_since_ = group_since_.value_or(now); }
  /// The same as received(), for a member. `undisturbed` tells later whether its node still is.
  void received_shared(const std::string& device, const Delivery& delivery, const std::string& held,
                       std::function<bool()> undisturbed);
  /// A new subscription has got this retained message after all publishing had ended.
  void found_retained(const std::string& topic, const std::string& body);

  /// Names a promised message that a stored session has not got, or returns "".
  std::string missing() const;
  /// Names a topic whose promised retained message has not been found, or returns "".
  std::string missing_retained() const;

 private:
  struct Known {
    Message message;
    std::size_t order{0};
    bool promised{false}, interrupted{false}, withdrawn{false};
    std::map<std::string, std::uint16_t> receivers{};  ///< with the packet id of the first delivery
    std::function<bool()> member_undisturbed{};        ///< set once a member has got the message
  };
  struct Walk {
    int subscribes{0};
    std::set<std::string> owed{};                ///< topics
    std::map<std::string, std::uint16_t> ids{};  ///< of the first deliveries, by body
  };
  struct Retained {
    std::size_t newest{0};  ///< the order of the last promised message
    bool found{false};
  };

  Known& known(const std::string& body);

  std::map<std::string, Known> messages_;
  std::map<std::string, Micros> subscribers_;
  std::map<std::string, Retained> retained_;
  std::map<std::string, Walk> walks_;  ///< by device
  std::optional<Micros> group_since_;
};

}  // namespace warren::simulation
