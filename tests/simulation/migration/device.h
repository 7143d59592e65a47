#pragma once
// An MQTT client with a persistent session, which also publishes retained messages.

#include <functional>
#include <map>
#include <set>
#include <string>

#include "node/migration/mqtt/client_packets.h"
#include "tests/simulation/migration/history.h"
#include "tests/simulation/migration/roaming_client.h"

namespace warren::simulation::sites {

/// It never repeats a subscription that was granted, and now and then adds another one. It retains
/// rising numbers, in one topic for each broker.
class Device final : public RoamingClient {
 public:
  Device(World& world, History& history, const std::string& id)
      : RoamingClient(world, Port::mqtt, id), history_(history) {}

  std::string queue() const { return "mqtt-subscription-" + name_ + "qos1"; }
  std::string retained_topic(const Cluster& site) const { return name_ + "/" + site.name; }
  /// Throws a Violation unless the broker has its subscriptions and its last retained messages.
  void check(const Cluster& site) const;

 private:
  void begin_session() override;
  void take_bytes(std::string_view bytes) override;
  void work() override;
  void end_session() override {}
  amqp::Output& session_output() override { return *output_; }
  void take_packet(const migration::ServerPacket& packet);
  void subscribe();
  void retain();

  History& history_;
  std::optional<amqp::Output> output_;
  std::string input_;
  std::function<void()> on_answer_;  ///< set while a request is in flight
  std::map<std::uint16_t, std::size_t> unacknowledged_;
  std::set<std::string> binding_keys_;
  std::map<std::string, std::uint64_t> retained_;  ///< the last confirmed number of each topic
  std::uint64_t last_number_{0};
};

}  // namespace warren::simulation::sites
