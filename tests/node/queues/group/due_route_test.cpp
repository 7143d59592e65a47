// The route of a delayed message whose leader fails during the first attempt.

#include <string>

#include "tests/node/queues/group/group_fixture.h"

namespace warren::broker::test {
namespace {

/// Node 1 leads the store of the delayed exchange `later`.
class DelayedStoreTest : public GroupTest {
 protected:
  explicit DelayedStoreTest(const char* type) {
    everywhere(metadata::PutCluster{
        {std::string(16, 'c'), "rabbit@n1", {"delayed_messages", "lasting_transfers"}}});
    metadata::ExchangeDef exchange;
    exchange.vhost = "/";
    exchange.name = "later";
    exchange.type = "x-delayed-message";
    exchange.arguments.set("x-delayed-type", FieldValue(type));
    // A proposal would add a store that has no copies.
    for (Node& each : nodes_)
      EXPECT_TRUE(each.broker->commit(metadata::DeclareExchange{exchange}, false));
    metadata::QueueDef store;
    store.vhost = "/";
    store.name = "later";
    store.type = metadata::QueueType::quorum;
    store.delays = true;
    store.home = 1;
    store.replicas = {1, 2, 3};
    store.uid = uid_;
    everywhere(metadata::DeclareQueue{store});
    elect(1);
  }

  static metadata::BindingDef binding_of(const char* queue) {
    return {"/", "later", queue, true, "", {}};
  }
  /// The frames of the `stalled` wire are lost with node 1.
  void send_and_lose_leader(std::uint64_t count, std::pair<MemberId, MemberId> stalled) {
    Pub message{"later", "", "m"};
    message.headers.set("x-delay", FieldValue(std::int32_t{100}));
    TestClient& client = client_on(2);
    for (std::uint64_t n = 0; n < count; ++n) client.send(publish_frame(1, message));
    run();
    EXPECT_EQ(stats().ready, count);
    net_.stalled = stalled;
    pass(120);
    kill(1);
    net_.stalled = {};
    for (const MemberId member : {2U, 3U}) give_up(member, 1, true);
  }
  void elect_next_leader() {
    elect(2);
    for (int second = 0; second < 5; ++second) pass(1'000);
  }
};

/// The leader has sent a due message to the queue `far` on node 3, and has failed before that
/// arrived.
class DueRouteTest : public DelayedStoreTest {
 protected:
  DueRouteTest() : DelayedStoreTest("fanout") {
    queue_on(3, "far");
    everywhere(metadata::Bind{binding_of("far")});
    send_and_lose_leader(1, {1, 3});
  }

  void fail_over() {
    ASSERT_EQ(ready_on(3, "far"), 0U);
    elect_next_leader();
  }
};

TEST_F(DueRouteTest, AQueueThatIsUnboundDuringTheFailoverGetsTheMessage) {
  everywhere(metadata::Unbind{binding_of("far")});
  fail_over();
  EXPECT_EQ(ready_on(3, "far"), 1U);
}

TEST_F(DueRouteTest, AQueueThatIsBoundDuringTheFailoverDoesNotGetTheMessage) {
  queue_on(3, "late");
  everywhere(metadata::Bind{binding_of("late")});
  fail_over();
  EXPECT_EQ(ready_on(3, "far"), 1U);
  EXPECT_EQ(ready_on(3, "late"), 0U);
}

TEST_F(DueRouteTest, AMessageIsRoutedAnewIfTheQueueOfItsRouteIsGone) {
  everywhere(metadata::DeleteQueue{"/", "far", 0});
  queue_on(3, "late");
  everywhere(metadata::Bind{binding_of("late")});
  elect_next_leader();
  EXPECT_EQ(ready_on(3, "late"), 1U);
}

class RandomDueRouteTest : public DelayedStoreTest {
 protected:
  RandomDueRouteTest() : DelayedStoreTest("x-random") {}
};

TEST_F(RandomDueRouteTest, NonDurableQueuesGetEachMessageOnceThoughTheirAnswersAreLost) {
  constexpr std::uint64_t kMessages = 20;
  for (const char* name : {"left", "right"}) {
    queue_on(3, name, false);
    everywhere(metadata::Bind{binding_of(name)});
  }
  const auto arrived = [this] { return ready_on(3, "left") + ready_on(3, "right"); };
  send_and_lose_leader(kMessages, {3, 1});
  ASSERT_EQ(arrived(), kMessages);
  elect_next_leader();
  EXPECT_EQ(arrived(), kMessages);
  EXPECT_EQ(stats().ready + stats().unacked, 0U);
}

}  // namespace
}  // namespace warren::broker::test
