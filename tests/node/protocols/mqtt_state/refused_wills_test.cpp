// Wills whose queues refuse them at first. The queue "away" is on node 3.

#include "node/protocols/mqtt/state/refused_wills.h"

#include "tests/node/protocols/mqtt_state/state_fixture.h"

namespace warren::broker::mqtt_state {
namespace {

class RefusedWillsTest : public StateCluster {
 protected:
  void subscribe(MemberId home, const char* name, FieldTable arguments = {}) {
    queue_on(home, name, true, std::move(arguments));
    everywhere(metadata::Bind{{"/", "amq.topic", name, true, "#", {}}});
  }
  /// Node 2 has waited for the leader of "away" in vain.
  void lose_queue() {
    subscribe(3, "away");
    part(2, 3);
    give_up(2, 3);
    give_up(3, 2);
    broker(2).queues().tick_leaderships();
    run(15'000);
    ASSERT_FALSE(broker(2).endpoint("/", "away")->reachable());
  }
  void lose_device(const std::string& will) {
    connect(2, with_will({"/", "device"}, will))->handle.close(Ending::with_will);
    settle();
  }
};

TEST_F(RefusedWillsTest, AQueueGetsItsWillsInOrderWhenItsLeaderIsBack) {
  lose_queue();
  // These are more wills than the outbox's window, and than a queue remembers of one node.
  Bodies wills;
  for (int i = 0; i < 1'100; ++i) lose_device(wills.emplace_back(std::to_string(i)));
  EXPECT_EQ(published(), wills) << "the other queue does not wait";
  run(30'000);
  join(2, 3);
  run(5'000);
  EXPECT_EQ(drain(3, "away"), wills);
  EXPECT_EQ(published(), Bodies{}) << "the other queue gets none of them again";
  EXPECT_EQ(entries(), 0);
}

TEST_F(RefusedWillsTest, AWillThatIsOnItsWayWhenTheLeaderIsLostArrivesOnce) {
  subscribe(3, "away");
  const auto device = connect(2, with_will({"/", "device"}, "gone"));
  part(2, 3);
  device->handle.close(Ending::with_will);
  settle();
  give_up(2, 3);
  run(15'000);
  join(2, 3);
  run(2'000);
  EXPECT_EQ(drain(3, "away"), Bodies{"gone"});
  EXPECT_EQ(entries(), 0);
}

TEST_F(RefusedWillsTest, AnotherNodeSendsTheWaitingWillOfADeadNode) {
  lose_queue();
  lose_device("gone");
  crash(2);
  run(2 * kWillGraceMs);
  EXPECT_EQ(drain(3, "away"), Bodies{"gone"});
  EXPECT_EQ(published(), Bodies{"gone"});
  EXPECT_EQ(entries(), 0);
}

TEST_F(RefusedWillsTest, TheDeathOfTheNodeDoublesNoWillHoweverManyWait) {
  lose_queue();
  FieldTable full;
  full.set("x-max-length", FieldValue(std::int64_t{0}));
  full.set("x-overflow", FieldValue(std::string("reject-publish")));
  subscribe(1, "full", full);
  Bodies wills;
  for (int i = 0; i < 1'100; ++i) lose_device(wills.emplace_back(std::to_string(i)));
  join(2, 3);
  run(8'000);
  ASSERT_GT(entries(), 0) << "the wills still wait for the full queue";
  crash(2);
  run(2 * kWillGraceMs);
  EXPECT_EQ(published().size(), wills.size()) << "it has taken them at once";
  EXPECT_EQ(drain(3, "away").size(), wills.size()) << "it has taken them late";
}

TEST_F(RefusedWillsTest, AWillEndsWithItsQueueOrAfterAnHour) {
  lose_queue();
  lose_device("first");
  pass(RefusedWills::kPatienceMs - 10'000);
  lose_device("second");
  run(1'000);
  EXPECT_EQ(entries(), 2);
  run(10'000);
  EXPECT_EQ(entries(), 1);
  everywhere(metadata::DeleteQueue{"/", "away", 0});
  run(1'000);
  EXPECT_EQ(entries(), 0);
}

TEST_F(RefusedWillsTest, AFullQueueIsTriedForAWhile) {
  FieldTable full;
  full.set("x-max-length", FieldValue(std::int64_t{1}));
  full.set("x-overflow", FieldValue(std::string("reject-publish")));
  subscribe(3, "full", full);
  lose_device("first");
  lose_device("second");
  run(2'000);
  EXPECT_EQ(drain(3, "full"), Bodies{"first"});
  run(2'000);
  lose_device("third");
  run(15'000);
  EXPECT_EQ(entries(), 0);
  EXPECT_EQ(drain(3, "full"), Bodies{"second"});
}

TEST_F(RefusedWillsTest, TheWaitingWillsHaveABudget) {
  RefusedWills wills(broker(1));
  const metadata::QueueUid deleted = 77;
  int done = 0;
  const auto keep = [&] {
    return wills.keep({"/", "key", RefusedWills::kBytesMax / 2, {}, [&] { ++done; }},
                      {&deleted, 1});
  };
  EXPECT_TRUE(keep());
  EXPECT_FALSE(keep());
  wills.tick();
  EXPECT_EQ(done, 1);
  EXPECT_TRUE(keep());
}

}  // namespace
}  // namespace warren::broker::mqtt_state
