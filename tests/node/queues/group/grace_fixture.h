#pragma once
// Workers on three nodes, of which one can fall silent.

#include <string>
#include <vector>

#include "tests/node/queues/group/group_fixture.h"

namespace warren::broker::test {

/// The consumer that falls silent is always on node 1.
enum class GracePlot : std::uint8_t { leader_stays, leader_is_silent, without_replicas };

class GraceFixture : public GroupTest {
 protected:
  using Texts = std::vector<std::string>;
  struct Wish {
    std::uint16_t prefetch{0};
    bool no_ack{false}, exclusive{false};
  };

  void begin(GracePlot plot, FieldTable arguments = {}) {
    plot_ = plot;
    if (plot == GracePlot::without_replicas)
      return queue_on(2, "q", false, std::move(arguments), auto_delete_);
    declare(std::move(arguments), metadata::QueueType::classic);
    elect(plot == GracePlot::leader_stays ? 2 : 1);
    run();
  }
  static FieldTable single_active() {
    FieldTable arguments;
    arguments.set("x-single-active-consumer", FieldValue(true));
    return arguments;
  }
  void set_grace(Millis grace) {
    everywhere(metadata::PutCluster{{std::string(16, 'c'), "rabbit@a", {"extended_arguments"}}});
    const std::string keys = R"({"consumer-disconnected-timeout":)" + std::to_string(grace) + "}";
    everywhere(metadata::PutPolicy{{"/", "short", ".*", "queues", keys, 0, false}});
  }
  TestClient& worker_on(MemberId member, Wish wish) {
    TestClient& client = client_on(member, cancel_notify());
    ask(client, amqp::BasicQos{0, wish.prefetch, false});
    client.send(1,
                amqp::BasicConsume{0, "q", "worker", false, wish.no_ack, wish.exclusive, true, {}});
    run();
    return client;
  }
  void submit(const Texts& jobs) {
    for (const std::string& job : jobs) publish(submitter_, "q", job);
    run();
  }
  /// Only node 2 goes on, so its deliveries stay on the wires.
  void submit_up_to_the_wire(const Texts& jobs) {
    for (const std::string& job : jobs) publish(submitter_, "q", job);
    for (int turns = 0; turns < 5; ++turns) {
      turn(node(2));
      commit();
    }
  }
  void isolate(MemberId member) {
    for (const MemberId other : {1, 2, 3})
      if (other != member) part(member, other);
  }
  void fall_silent() {
    isolate(1);
    for (const MemberId other : {2, 3}) {
      give_up(other, 1);
      give_up(1, other);
    }
    if (plot_ == GracePlot::leader_is_silent) elect(2);
    elapse(1'000);
  }
  void come_back(MemberId member = 1) {
    for (const MemberId other : {1, 2, 3})
      if (other != member) join(member, other);
    elapse(500);
  }
  void elapse(Millis time) {
    run();
    for (; time > 0; time -= 500) pass(500);
  }
  bool exists() { return broker(3).catalogue().find_queue("/", "q") != nullptr; }

  GracePlot plot_{};
  TestClient& submitter_{client_on(2)};
};

}  // namespace warren::broker::test
