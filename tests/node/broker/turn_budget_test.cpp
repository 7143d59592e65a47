// Work for a crowd of clients is spread over turns, and keeps its order and its promises.
#include <gtest/gtest.h>

#include <algorithm>

#include "node/broker/turn/client_turns.h"
#include "node/broker/turn/fan_outs.h"
#include "tests/node/broker/broker_fixture.h"

namespace warren::broker::test {
namespace {

/// Each member of the crowd has a queue that is bound to amq.fanout.
class CrowdTurnTest : public BrokerTest {
 protected:
  static constexpr std::size_t kCrowd = 1'500;

  void gather(bool consumes, const FieldTable& arguments = {}) {
    for (std::size_t n = 0; n < kCrowd; ++n) {
      TestClient& client = crowd.emplace_back(*broker_);
      client.send(1, amqp::ChannelOpen{});
      client.send(declare_frame(1, std::to_string(n), false, arguments));
    }
    sync();
    for (std::size_t n = 0; n < kCrowd; ++n) {
      const std::string name = std::to_string(n);
      amqp::QueueBind binding;
      binding.queue = name;
      binding.exchange = "amq.fanout";
      crowd[n].send(1, binding);
      if (consumes) consume(crowd[n], name, "tag");
    }
    sync();
    for (TestClient& client : crowd) ASSERT_EQ(client.receive().size(), consumes ? 4U : 3U);
    confirm_select(publisher);
  }
  void broadcast(const std::string& body) {
    publisher.send(publish_frame(1, Pub{"amq.fanout", "", body}));
  }
  std::size_t served() const {
    return static_cast<std::size_t>(
        std::ranges::count_if(crowd, [](const TestClient& one) { return !one.written.empty(); }));
  }
  std::size_t all_ready() const {
    std::size_t sum = 0;
    for (std::size_t n = 0; n < kCrowd; ++n) sum += ready(std::to_string(n));
    return sum;
  }
  static std::string bodies_of(TestClient& client) {
    std::string bodies;
    for (const Received& one : client.receive()) bodies += one.body;
    return bodies;
  }
  amqp::MethodId only_answer() {
    const auto answers = publisher.receive();
    EXPECT_EQ(answers.size(), 1U);
    return answers.at(0).id();
  }

  const std::string last{std::to_string(kCrowd - 1)};
  TestClient& publisher{connect()};
  TestClient& other{connect()};
  std::deque<TestClient> crowd;
};

TEST_F(CrowdTurnTest, ABroadcastTakesSeveralTurnsAndAnotherMessagePassesIt) {
  gather(true);
  declare(other, "own", false);
  consume(other, "own", "tag");
  sync();
  broadcast("news");
  EXPECT_LT(all_ready(), kCrowd / 2);
  publish(other, "own", "mine");
  for (int n = 0; n < 5; ++n) broker_->end_turn();
  EXPECT_NE(other.written.find("mine"), std::string::npos);
  EXPECT_LT(served(), kCrowd);
  EXPECT_TRUE(publisher.receive().empty());
  turn();
  EXPECT_EQ(only_answer(), amqp::BasicAck::kId);
  for (TestClient& client : crowd) ASSERT_EQ(bodies_of(client), "news");
  EXPECT_EQ(broker_->flow().fan_outs().bytes(), 0U);
}

TEST_F(CrowdTurnTest, APublisherWaitsForItsBroadcastAndEachQueueKeepsTheOrder) {
  gather(true);
  broadcast("a");
  const std::uint64_t waiting = broker_->flow().fan_outs().bytes();
  broadcast("c");
  EXPECT_EQ(broker_->flow().fan_outs().bytes(), waiting);
  ASSERT_EQ(ready(last), 0U);
  publish(other, last, "b");
  sync();
  EXPECT_EQ(bodies_of(crowd.front()), "ac");
  EXPECT_EQ(bodies_of(crowd.back()), "abc");
}

TEST_F(CrowdTurnTest, RequestsSeeTheBroadcastBeforeThem) {
  gather(false);
  broadcast("news");
  ASSERT_EQ(ready(last) + ready("1400") + ready("1401"), 0U);
  amqp::BasicGet get;
  get.queue = last;
  publisher.send(1, get);
  EXPECT_EQ(bodies_of(publisher), "news");
  publisher.send(declare_frame(1, "1400", false));
  EXPECT_EQ(ready("1400"), 1U);
  amqp::QueuePurge purge;
  purge.queue = "1401";
  publisher.send(1, purge);
  sync();
  EXPECT_EQ(ready("1401"), 0U);
}

TEST_F(CrowdTurnTest, ABroadcastOutlastsItsPublisher) {
  gather(false);
  broadcast("news");
  publisher.disconnect();
  turn();
  EXPECT_EQ(all_ready(), kCrowd);
}

TEST_F(CrowdTurnTest, ABroadcastIsRefusedOnlyIfADurableQueueIsDeletedMeanwhile) {
  gather(false);
  declare(other, "kept");
  bind(other, "kept", "amq.fanout", "");
  for (const std::string& name : {last, std::string("kept")}) {
    broadcast("news");
    ASSERT_TRUE(broker_->commit(metadata::DeleteQueue{"/", name, uid(name)}, false));
    sync();
    EXPECT_EQ(only_answer(), name == last ? amqp::BasicAck::kId : amqp::BasicNack::kId);
  }
}

TEST_F(CrowdTurnTest, ABroadcastPaysForTheLogsOfDurableQueues) {
  constexpr std::size_t kDurable = 300;
  gather(false);
  for (std::size_t n = kCrowd; n < kCrowd + kDurable; ++n) {
    declare(other, std::to_string(n));
    bind(other, std::to_string(n), "amq.fanout", "");
  }
  broadcast("news");
  std::size_t reached = 0;
  for (int turns = 0; turns < 50; ++turns) {
    broker_->end_turn();
    const std::size_t before = std::exchange(reached, 0);
    for (std::size_t n = kCrowd; n < kCrowd + kDurable; ++n) reached += ready(std::to_string(n));
    EXPECT_LE(reached - before, 128U);
  }
  EXPECT_EQ(reached, kDurable);
}

TEST_F(CrowdTurnTest, TimersOfTheSameMomentFireOverSeveralTurns) {
  FieldTable arguments;
  arguments.set("x-message-ttl", FieldValue(1'000));
  gather(false, arguments);
  broadcast("news");
  sync();
  env_.clock.advance(1'000);
  broker_->on_time(env_.clock.steady_ms());
  broker_->end_turn();
  EXPECT_GT(all_ready(), kCrowd / 2);
  turn();
  EXPECT_EQ(all_ready(), 0U);
}

TEST_F(CrowdTurnTest, ClientsEndOverSeveralTurnsAndGetNoDeliveriesMeanwhile) {
  gather(true);
  for (TestClient& client : crowd)
    broker_->clients().turns().close_soon(client.session(), CloseReason::by_operator, "bye");
  publish(other, last, "stays");
  broker_->end_turn();
  EXPECT_LT(served(), kCrowd / 10);
  EXPECT_EQ(ready(last), 1U);
  crowd.pop_back();
  while (std::exchange(env_.turn_wanted, false)) broker_->end_turn();
  for (TestClient& client : crowd)
    ASSERT_EQ(client.receive().at(0).id(), amqp::ConnectionClose::kId);
}

TEST_F(CrowdTurnTest, TheConsumersOfOneClientEndOverSeveralTurnsAndReturnTheirMessages) {
  declare(other, "jobs", false);
  for (std::size_t n = 0; n < kCrowd; ++n) {
    consume(other, "jobs", std::to_string(n));
    publish(publisher, "jobs", "job");
  }
  sync();
  ASSERT_EQ(unacked("jobs"), kCrowd);
  broker_->clients().turns().close_soon(other.session(), CloseReason::by_operator, "bye");
  broker_->end_turn();
  EXPECT_GT(unacked("jobs"), kCrowd / 2);
  turn();
  EXPECT_TRUE(other.session().over());
  EXPECT_EQ(ready("jobs"), kCrowd);
  EXPECT_EQ(broker_->queue("/", "jobs")->stats().counters.redeliver, 0U);
}

TEST_F(CrowdTurnTest, TheClientsOfADeletedVirtualHostDoNotCountInItsSuccessor) {
  gather(false);
  ASSERT_TRUE(broker_->commit(metadata::DeleteVhost{"/"}, false));
  metadata::PutVhost again;
  again.def.name = "/";
  ASSERT_TRUE(broker_->commit(again, false));
  ASSERT_TRUE(crowd.back().session().is_leaving);
  while (std::exchange(env_.turn_wanted, false)) broker_->end_turn();
  EXPECT_TRUE(crowd.back().session().over());
  EXPECT_EQ(broker_->vhost("/")->connections, 0U);
}

}  // namespace
}  // namespace warren::broker::test
