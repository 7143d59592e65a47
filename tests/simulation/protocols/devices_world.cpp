#include <deque>
#include <utility>

#include "node/protocols/mqtt/mqtt.h"
#include "tests/simulation/protocols/roaming_device.h"
#include "tests/simulation/protocols/worlds.h"
#include "tests/simulation/raft/cluster.h"

namespace warren::simulation {
namespace {

class RoamingClients final : public ProtocolClients {
 public:
  RoamingClients(World& world, ClientNetwork& network)
      : world_(world),
        shared_{
            world, network,
            [this](broker::Broker& broker, broker::SessionDriver& driver, broker::PeerInfo peer) {
              return broker::make_mqtt_session(broker, driver, std::move(peer), options_);
            }},
        watcher_(shared_, MqttDevice::Role::subscriber, "watcher", 2) {
    constexpr int kRoamers = 12;
    keep_acting(watcher_);
    for (int n = 0; n < kRoamers; ++n)
      keep_acting(roamers_.emplace_back(shared_, fmt::format("{}{}", kRoamerId, n), n % 3 == 0));
    for (int node = 1; node <= network.nodes(); ++node) probes_.emplace_back(shared_, node);
  }

  void wind_down() override {
    shared_.restless = false;
    settled_at_ = world_.now();
  }

  /// The state must hold for a while, since a late announcement could still spoil it.
  std::string pending() override {
    constexpr Micros kSteady = 2'000'000;
    std::string why = watcher_.pending();
    for (const RoamingDevice& roamer : roamers_)
      if (why.empty()) why = roamer.pending();
    if (why.empty()) why = shared_.checker.missing();
    if (!why.empty()) {
      settled_at_ = world_.now();
      return why;
    }
    return world_.now() - settled_at_ < kSteady ? "the devices have only just settled" : "";
  }

  /// Half of the devices lose their connections. Their wills must come, also across the restart.
  void before_restart() override {
    for (std::size_t n = 0; n < roamers_.size(); n += 2) roamers_[n].lose_connection();
    world_.run(world_.now() + world_.prng.between(0, 1'000'000));
  }

  void after_restart() override { settled_at_ = world_.now(); }

  void add_to(RunResult& result) const override { result.protocol_counts = shared_.counts; }

 private:
  template <class Device>
  void keep_acting(Device& device) {
    world_.after(world_.prng.between(10'000, 100'000), [this, &device] {
      device.act();
      keep_acting(device);
    });
  }

  World& world_;
  broker::MqttOptions options_;
  MqttDevice::Shared shared_;
  MqttDevice watcher_;  ///< receives all wills
  std::deque<RoamingDevice> roamers_;
  std::deque<ProbePublisher> probes_;
  Micros settled_at_{0};
};

}  // namespace

std::unique_ptr<ProtocolClients> make_roaming_clients(World& world, ClientNetwork& network) {
  return std::make_unique<RoamingClients>(world, network);
}

}  // namespace warren::simulation
