// The sums of a virtual host's messages and consumers.
#include "node/broker/queue_sizes.h"

#include "node/broker/publish_holds.h"
#include "tests/node/broker/broker_fixture.h"

namespace warren::broker::test {
namespace {

class QueueSizesTest : public BrokerTest {
 protected:
  /// Also sets `recount_steps_`.
  VhostCounts counts() {
    QueueSizes& sizes = broker_->alarms().holds().sizes();
    recount_steps_ = 1;
    for (metadata::QueueUid after = 0; sizes.recount_some(after);) ++recount_steps_;
    return sizes.counts_of("/");
  }
  /// It does not sync, because the fixture's sync touches every queue.
  void await_measurement() {
    env_.clock.advance(1'000);
    turn();
  }

  int recount_steps_{0};
};

TEST_F(QueueSizesTest, TheCountsFollowEachChangeBeforeItIsMeasured) {
  TestClient &publisher = connect(), &consumer = connect();
  declare(publisher, "a");
  declare(publisher, "b");
  await_measurement();
  for (const char* queue : {"a", "a", "b"}) publish(publisher, queue, "m");
  sync();
  EXPECT_EQ(counts(), (VhostCounts{3, 0, 0}));

  consume(consumer, "a", "c");
  sync();
  EXPECT_EQ(counts(), (VhostCounts{1, 2, 1}));
  await_measurement();
  ack(consumer, 1);
  sync();
  EXPECT_EQ(counts(), (VhostCounts{1, 1, 1}));

  consumer.disconnect();
  sync();
  EXPECT_EQ(counts(), (VhostCounts{2, 0, 0}));
  amqp::QueueDelete deletion;
  deletion.queue = "b";
  call(publisher, 1, deletion);
  EXPECT_EQ(counts(), (VhostCounts{1, 0, 0}));
}

TEST_F(QueueSizesTest, UnchangedQueuesAreNotVisitedForTheCounts) {
  constexpr std::uint64_t kQueues = 100;
  TestClient& client = connect();
  for (std::uint64_t n = 0; n < kQueues; ++n) {
    declare(client, std::to_string(n));
    publish(client, std::to_string(n), "m");
  }
  sync();
  await_measurement();
  EXPECT_EQ(counts().ready, kQueues);
  EXPECT_EQ(recount_steps_, 1);
}

}  // namespace
}  // namespace warren::broker::test
