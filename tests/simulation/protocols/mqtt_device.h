#pragma once
// A simulated MQTT client. It writes and reads packets, follows the protocol's rules for a resumed
// session, and reports to the checker.

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "node/wire/mqtt/packets.h"
#include "tests/simulation/protocols/mqtt_checker.h"
#include "tests/simulation/queues/protocol_clients.h"

namespace warren::simulation {

std::string device_packet(mqtt::PacketType type, std::uint8_t flags, const std::string& body);

class MqttDevice {
 public:
  enum class Role {
    publisher,   ///< has a stored session, and publishes with QoS 1 and 2
    subscriber,  ///< has a stored session, and receives all messages and wills
    member,      ///< has a stored session, and shares a subscription to all of them
    visitor,     ///< connects once with a will, and never comes back
    reader,      ///< has a clean session, and asks for the retained messages
  };
  /// The state that all devices of a run share.
  struct Shared {
    World& world;
    ClientNetwork& network;
    ClientNetwork::MakeSession make_session;
    MqttChecker checker{};
    bool restless{true};  ///< devices publish without a limit, and end their connections at random
    bool subscribers_away{false};
    std::map<std::string, std::uint64_t> counts{};
  };

  /// `qos` is that of the subscription.
  MqttDevice(Shared& shared, Role role, std::string id, std::uint8_t qos = 1);

  void act();
  /// Lets a publisher send so many more messages.
  void allow(int messages) { allowed_ = messages; }
  /// Ends the connection in one of the ways that devices do.
  void hang_up();
  /// Describes the work that the device has not finished, or returns "".
  std::string pending() const;
  Role role() const { return role_; }

 private:
  struct Outgoing {
    std::string body;
    std::uint16_t id;
    std::uint8_t qos;
    bool retain;
    bool released{false};  ///< PUBREC has come
  };

  bool is_stored() const { return role_ != Role::visitor && role_ != Role::reader; }
  bool receives() const { return role_ != Role::publisher && role_ != Role::visitor; }
  std::string topic() const { return "data/" + id_; }
  void dial();
  void send_connect();
  void subscribe();
  void publish_next();
  void send_publish(const Outgoing& message, bool dup);
  void send(mqtt::PacketType type, std::uint8_t flags, const std::string& body);
  void put_properties(std::string& body, const std::string& list = {}) const;
  void end_connection(bool silent, bool leaves_will);

  void on_bytes(std::string_view bytes);
  void on_packet(mqtt::PacketType type, std::uint8_t flags, mqtt::FieldReader in);
  void on_connack(bool present, std::uint8_t code);
  void on_publish(std::uint8_t flags, mqtt::FieldReader in);
  void on_answer(mqtt::PacketType type, std::uint16_t id, bool refused);

  Shared& shared_;
  World& world_;
  const Role role_;
  const std::string id_;
  const std::uint8_t qos_;
  const bool v5_;

  // The connection.
  std::shared_ptr<ClientSocket> socket_;
  std::string input_, will_;
  std::string answers_;  ///< acknowledgements that leave with the next act()
  bool accepted_{false};
  Micros dialled_at_{0}, heard_at_{0}, pinged_at_{0}, away_until_{0};

  // The session.
  int connections_{0}, published_{0}, allowed_{0};
  bool has_session_{false}, subscribed_{false};
  std::deque<Outgoing> outgoing_;
  std::map<std::uint16_t, std::string> unreleased_;  ///< received with QoS 2, by packet id
};

}  // namespace warren::simulation
