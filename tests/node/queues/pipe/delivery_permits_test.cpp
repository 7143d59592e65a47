// A node that is short of memory limits what other nodes deliver to its consumers.
#include "tests/node/queues/pipe/pipe_fixture.h"

namespace warren::broker::test {
namespace {

/// The consumers are on node 1, which has 4 MiB for deliveries. The queues are on node 2.
class DeliveryPermitsTest : public ClusterTest {
 protected:
  static constexpr int kMessages = 120;

  DeliveryPermitsTest() {
    broker(1).memory().set_limits(32 << 20, 16 << 20);
    queue_on(2, "heavy", false);
    pass(1);
    TestClient& publisher = client_on(2);
    for (int number = 0; number < kMessages; ++number) {
      publish(publisher, "heavy", std::string(300'000, 'm') + std::to_string(number));
      settle();
    }
    for (int number = 0; number < 30; ++number) {
      stalled_.push_back(&client_on(1));
      stalled_.back()->stuck = true;
      consume(*stalled_.back(), "heavy", "stalled", true);
      settle();
    }
  }
  const MemoryAccount& deliveries_account() {
    return broker(1).memory().account(MemoryUse::deliveries);
  }

  std::vector<TestClient*> stalled_;
};

TEST_F(DeliveryPermitsTest, MessagesStayWithTheirQueueWhileSmallOnesPass) {
  EXPECT_LE(deliveries_account().used(), deliveries_account().share());
  EXPECT_GT(ready_on(2, "heavy"), 100U);
  queue_on(2, "light", false);
  TestClient& light = client_on(1);
  consume(light, "light", "light");
  publish(light, "light", "small");
  settle();
  EXPECT_EQ(bodies(light.receive()), std::vector<std::string>{"small"});
}

TEST_F(DeliveryPermitsTest, EveryMessageArrivesOnceWhenTheConsumersRead) {
  std::multiset<std::string> numbers;
  for (int round = 0; round < kMessages; ++round) {
    for (TestClient* consumer : stalled_)
      for (const std::string& body : bodies(consumer->receive()))
        numbers.insert(body.substr(300'000));
    pass(500);
  }
  EXPECT_EQ(numbers.size(), std::size_t{kMessages});
  for (int number = 0; number < kMessages; ++number)
    EXPECT_EQ(numbers.count(std::to_string(number)), 1U) << number;
  EXPECT_EQ(deliveries_account().used(), 0U);
}

using FullLinkTest = ClusterTest;

TEST_F(FullLinkTest, OnlyOneSmallMessageOfEachConsumerPassesAtATime) {
  broker(1).memory().set_limits(160 << 20, 64 << 20);  // The link then holds 2 MiB.
  for (const char* name : {"filler", "small", "large"}) {
    queue_on(2, name, false);
    consume(client_on(1), name, name);
  }
  TestClient& publisher = client_on(2);
  pass(1);
  // No frame is carried from here on, so the link stays full.
  for (int number = 0; number < 3; ++number) {
    publish(publisher, "filler", std::string(number == 0 ? 900'000 : 2'000'000, 'm'));
    turn(node(2));
  }
  for (int number = 0; number < 3; ++number) {
    publish(publisher, "small", "m");
    publish(publisher, "large", std::string(10'000, 'm'));
  }
  for (const unsigned waiting : {3U, 2U, 1U}) {
    turn(node(2));
    broker(2).pipes().flush();  // Any traffic on the pipe does this.
    turn(node(2));
    EXPECT_EQ(ready_on(2, "small"), waiting);
    EXPECT_EQ(ready_on(2, "large"), 3U);
    node(2).env->clock.advance(100);
  }
  pass(100);
  EXPECT_EQ(ready_on(2, "small") + ready_on(2, "large"), 0U);
}

}  // namespace
}  // namespace warren::broker::test
