// Broadcasts that exceed the budget of a turn. Each simulated node checks the bound of its turns.
#include <gtest/gtest.h>

#include <algorithm>
#include <deque>

#include "tests/simulation/whole_nodes/amqp_client.h"
#include "tests/simulation/whole_nodes/operator.h"
#include "tests/simulation/whole_nodes/process.h"

namespace warren::simulation::whole_nodes {
namespace {

/// Consumes from an exclusive queue that is bound to amq.fanout.
class BroadcastListener final : public AmqpClient {
 public:
  using AmqpClient::AmqpClient;

  void broadcast(Millis delay, char body) {
    at_client(delay, [this, body] {
      amqp::BasicPublish to;
      to.exchange = "amq.fanout";
      connection_.publish(to, {"\0\0", 2}, {&body, 1}, {});
    });
  }

  bool is_ready{false};
  std::string heard;

 private:
  void on_open() override {
    amqp::QueueDeclare declare;
    declare.exclusive = true;
    connection_.call<amqp::QueueDeclareOk>(declare, [this](const auto&) { subscribe(); });
  }
  void subscribe() {
    amqp::QueueBind bind;
    bind.exchange = "amq.fanout";
    bind.no_wait = true;
    connection_.send(bind);
    amqp::BasicConsume consume;
    consume.consumer_tag = shovel::kConsumerTag;
    connection_.call<amqp::BasicConsumeOk>(consume, [this](const auto&) { is_ready = true; });
  }
  void on_delivery(const shovel::Incoming& message) override { heard += message.body; }
};

TEST(BroadcastTest, ACrowdOnTwoNodesGetsEachMessageOnceAndInOrderWithinTheBoundOfATurn) {
  World world{1};
  Site site{world, 3};
  Operator(site).install();
  add_guest_user(site);
  std::deque<BroadcastListener> crowd;
  for (int n = 0; n < 2'000; ++n) {
    crowd.emplace_back(site.machine(n % 2));
    site.run_for(1);
  }
  ASSERT_TRUE(site.run_until(
      60'000, [&] { return std::ranges::all_of(crowd, &BroadcastListener::is_ready); }));
  for (const char body : {'a', 'b', 'c'}) crowd.front().broadcast(body - 'a', body);
  site.run_for(3'000);
  for (const BroadcastListener& listener : crowd) ASSERT_EQ(listener.heard, "abc");
  EXPECT_GE(site.machine(0).app()->broker().work().longest_turn(), WorkLine::kTurn);
}

}  // namespace
}  // namespace warren::simulation::whole_nodes
