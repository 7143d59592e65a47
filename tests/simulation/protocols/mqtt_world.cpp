#include <deque>
#include <utility>

#include "node/protocols/mqtt/mqtt.h"
#include "tests/simulation/protocols/mqtt_device.h"
#include "tests/simulation/protocols/worlds.h"
#include "tests/simulation/raft/cluster.h"

namespace warren::simulation {
namespace {

class MqttClients final : public ProtocolClients {
 public:
  using Role = MqttDevice::Role;

  MqttClients(World& world, ClientNetwork& network)
      : world_(world),
        shared_{
            world, network,
            [this](broker::Broker& broker, broker::SessionDriver& driver, broker::PeerInfo peer) {
              return broker::make_mqtt_session(broker, driver, std::move(peer), options_);
            }} {
    if (world_.prng.chance(1, 3)) options_.durable_queue_type = "quorum";
    for (const int qos : {2, 1}) {
      add(Role::subscriber, "subscriber", qos);
      add(Role::member, "member", 2);
      // A late subscriber gets retained messages.
      world_.after(world_.prng.between(2'000'000, 15'000'000), [this, qos] {
        if (shared_.restless) add(Role::subscriber, "subscriber", qos);
      });
    }
    world_.after(400'000, [this] {
      for (int n = 0; n < 3; ++n) add(Role::publisher, "publisher");
      add_visitors();
    });
  }

  void wind_down() override {
    shared_.restless = false;
    hang_up(Role::visitor);
    allow(1);
  }

  std::string pending() override {
    if (!restarted_) hang_up(Role::visitor);
    for (const MqttDevice& device : devices_)
      if (std::string why = device.pending(); !why.empty()) return why;
    if (std::string why = shared_.checker.missing(); !why.empty() || !restarted_) return why;
    if (devices_.back().role() != Role::reader) add(Role::reader, "reader");
    return shared_.checker.missing_retained();
  }

  /// Messages wait for absent subscribers across an idle time. At the restart, further messages are
  /// in flight, and visitors are connected.
  void before_restart() override {
    allow(3);
    world_.run(world_.now() + world_.prng.between(0, 200'000));
    shared_.subscribers_away = true;
    hang_up(Role::subscriber);
    hang_up(Role::member);
    for (int n = 0; n < 2; ++n) add(Role::visitor, "visitor");
    allow(3);
    world_.run(world_.now() + world_.prng.between(1'000'000, 15'000'000));
    shared_.subscribers_away = world_.prng.chance(1, 2);
    allow(6);
  }

  void after_restart() override {
    restarted_ = true;
    shared_.subscribers_away = false;
    allow(1);
  }

  void add_to(RunResult& result) const override { result.protocol_counts = shared_.counts; }

 private:
  void add(Role role, const char* name, int qos = 1) {
    keep_acting(devices_.emplace_back(shared_, role, fmt::format("{}{}", name, devices_.size()),
                                      static_cast<std::uint8_t>(qos)));
  }
  void add_visitors() {
    if (!shared_.restless) return;
    add(Role::visitor, "visitor");
    world_.after(world_.prng.between(1, 2'000'000), [this] { add_visitors(); });
  }
  void keep_acting(MqttDevice& device) {
    world_.after(world_.prng.between(1, 100'000), [this, &device] {
      device.act();
      keep_acting(device);
    });
  }
  void allow(int messages) {
    for (MqttDevice& device : devices_) device.allow(messages);
  }
  void hang_up(Role role) {
    for (MqttDevice& device : devices_)
      if (device.role() == role) device.hang_up();
  }

  World& world_;
  broker::MqttOptions options_;
  MqttDevice::Shared shared_;
  std::deque<MqttDevice> devices_;
  bool restarted_{false};
};

}  // namespace

std::unique_ptr<ProtocolClients> make_mqtt_clients(World& world, ClientNetwork& network) {
  return std::make_unique<MqttClients>(world, network);
}

}  // namespace warren::simulation
