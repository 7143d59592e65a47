// A seeded simulation: devices connect, publish with QoS 2 and retain messages, while nodes crash
// between any two steps, lose their majority and restart.
#include <algorithm>
#include <iterator>
#include <set>

#include "tests/node/protocols/mqtt_state/state_fixture.h"

namespace warren::broker::mqtt_state {
namespace {

class MqttSimulation : public StateCluster, public ::testing::WithParamInterface<int> {
 protected:
  /// A client that follows the protocol, with one message in flight under one packet id.
  struct Client {
    std::string id;
    std::unique_ptr<Device> device{};
    std::string will{};
    bool had_session{false};
    int number{1};          ///< of the message in flight
    bool releasing{false};  ///< it has had its PUBREC
    bool waiting{false};
  };

  MqttSimulation() {
    for (const char* id : {"a", "b", "c", "d"}) clients_.push_back({id});
  }

  void act(Client& client) {
    Device* device = client.device.get();
    if (device == nullptr || !node(device->node).alive || device->displaced ||
        (device->opened && !*device->opened))
      return redial(client);
    if (!device->opened || client.waiting) return;
    EXPECT_TRUE(device->opened->value() || !client.had_session || !checks_.insert(device).second)
        << "the session of " << client.id << " was lost";
    checks_.insert(device);
    client.had_session = client.waiting = true;
    const auto answered = [&client, device](const Result<bool>& result) {
      client.waiting = false;
      if (!result) return void(device->displaced = Displaced::given_up);
      if (client.releasing) ++client.number;
      client.releasing = !client.releasing;
    };
    if (client.releasing) return device->handle.release(1, answered);
    const std::string body = client.id + std::to_string(client.number);
    device->handle.receive(1, message(client.id, body, true), answered);
  }

  void hang_up(Client& client, Ending ending) {
    if (client.device == nullptr) return;
    if (client.device->is_open() && node(client.device->node).alive)
      ended_[client.will] = {client.device->node, ending};
    client.device->handle.close(ending);
    checks_.erase(client.device.get());
    client.device.reset();
    client.waiting = false;
  }

  void redial(Client& client) {
    hang_up(client, Ending::with_will);
    const MemberId id = 1 + prng_.below(3);
    if (!node(id).alive) return;
    client.will = "will" + std::to_string(++wills_);
    client.device = dial(id, with_will(persistent(client.id), client.will));
  }

  void fault(MemberId id) {
    Node& victim = node(id);
    if (!victim.alive) return start(id);
    if (prng_.chance(1, 3)) return void(victim.env->majority = !victim.env->majority);
    crash(id);
    for (Client& client : clients_)
      if (client.device && client.device->node == id) hang_up(client, Ending::with_will);
  }

  void step() {
    Node& some = node(1 + prng_.below(3));
    Client& client = clients_[prng_.below(clients_.size())];
    const std::uint64_t choice = prng_.below(1'000);
    if (choice < 250) return act(client);
    if (choice < 500) return void(deliver_one());
    if (choice < 750) return some.alive ? turn(some) : void();
    if (choice < 975) return some.alive ? sync_disc(some) : void();
    if (choice < 983)
      return hang_up(client, prng_.chance(1, 2) ? Ending::with_will : Ending::without_will);
    if (choice < 993) return fault(2 + prng_.below(2));
    run(prng_.chance(1, 4) ? kWillGraceMs + 2'000 : 500);
  }

  /// Every client completes its message in flight.
  void finish() {
    for (const MemberId id : {2, 3}) {
      node(id).env->majority = true;
      if (!node(id).alive) start(id);
    }
    for (Client& client : clients_) {
      const int number = client.number;
      for (int round = 0; round < 100 && client.number == number; ++round) {
        act(client);
        run(500);
      }
      ASSERT_GT(client.number, number) << client.id << " makes no progress";
    }
  }

  Prng prng_{static_cast<std::uint64_t>(GetParam())};
  std::vector<Client> clients_;
  std::set<const Device*> checks_;  ///< the connections whose CONNACK has been judged
  std::map<std::string, std::pair<MemberId, Ending>> ended_;  ///< by the connection's will
  int wills_{0};
};

TEST_P(MqttSimulation, NothingIsLostOrRepeatedWhateverCrashes) {
  for (int n = 0; n < 4'000; ++n) step();
  ASSERT_NO_FATAL_FAILURE(finish());

  // A checkpoint holds the same state, and all nodes restart without their clients.
  metadata::Catalogue restored;
  for (const auto& row : broker(1).catalogue().rows())
    ASSERT_TRUE(restored.restore_row(row.key, *row.value));
  EXPECT_TRUE(*state_of(restored, "/") == *state_of(broker(1).catalogue(), "/"));
  for (const MemberId id : {1, 2, 3}) crash(id);
  for (const MemberId id : {1, 2, 3}) start(id);
  run(2 * kWillGraceMs);

  const Bodies all = published();
  Bodies newest;
  for (const Client& client : clients_) {
    Bodies wanted, got;
    for (int n = 1; n < client.number; ++n) wanted.push_back(client.id + std::to_string(n));
    std::ranges::copy_if(all, std::back_inserter(got),
                         [&](const std::string& body) { return body.starts_with(client.id); });
    EXPECT_EQ(got, wanted);
    EXPECT_EQ(std::ranges::count(all, client.will), 1) << "the last will of " << client.id;
    newest.push_back(client.id + "=" + wanted.back());
  }
  EXPECT_EQ(retained(2, "#"), newest);
  for (int n = 1; n <= wills_; ++n)
    EXPECT_LE(std::ranges::count(all, "will" + std::to_string(n)), 1) << n;
  // Node 1 never fails, so its connections end exactly as their clients have asked.
  for (const auto& [will, end] : ended_) {
    if (end.first != 1) continue;
    EXPECT_EQ(std::ranges::count(all, will), end.second == Ending::with_will ? 1 : 0) << will;
  }

  for (Node& each : nodes_) each.env->clock.advance(3'600'000);
  run(2'000);
  EXPECT_EQ(entries(), std::ssize(clients_)) << "only the retained messages outlast the sessions";
}

INSTANTIATE_TEST_SUITE_P(Seeds, MqttSimulation, ::testing::Range(1, 41));

}  // namespace
}  // namespace warren::broker::mqtt_state
