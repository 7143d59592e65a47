// Deliveries and consumers while a queue changes its leader, and after a pause of their node.

#include <string>

#include "node/broker/memory/client_rooms.h"
#include "tests/node/queues/group/grace_fixture.h"

namespace warren::broker::test {
namespace {

using HandOverTest = GraceFixture;

TEST_F(HandOverTest, ASecondChangeOfLeaderStillKeepsTheJobs) {
  begin(GracePlot::leader_is_silent);
  worker_on(1, {});
  submit({"a"});
  TestClient& second = worker_on(3, {});
  fall_silent();
  submit({"b"});
  elect(3);
  elapse(5'000);
  EXPECT_EQ(bodies(second.receive()), Texts{"b"});
  elapse(10'500);
  EXPECT_EQ(bodies(second.receive()), Texts{"a"});
}

TEST_F(HandOverTest, ADeposedLeaderActivatesNoWaitingConsumer) {
  begin(GracePlot::leader_stays, single_active());
  TestClient& active = worker_on(1, {});
  worker_on(3, {});
  for (const MemberId leader :
       {3, 2}) {  // The waiting consumer is the first to subscribe at node 3.
    elect(leader);
    run();
  }
  submit({"a"});
  EXPECT_EQ(bodies(active.receive()), Texts{"a"});
}

TEST_F(HandOverTest, AFormerActiveConsumerFinishesItsJobsAndTheOrderHolds) {
  begin(GracePlot::leader_is_silent, single_active());
  TestClient& leaving = worker_on(1, {1});
  TestClient& next = worker_on(3, {1});
  submit({"a", "b", "c"});
  leaving.send(1, amqp::BasicCancel{"worker", true});
  run();
  fall_silent();
  ack(next, 1);
  submit({"d"});
  come_back();
  EXPECT_EQ(bodies(next.receive()), (Texts{"b", "c"}));
}

TEST_F(HandOverTest, NoMessageOvertakesThoseOfAKilledLeader) {
  begin(GracePlot::leader_is_silent);
  worker_on(1, {});
  submit({"a"});
  isolate(1);
  elect(2);
  TestClient& moved = worker_on(3, {});
  submit({"b"});
  give_up(2, 1, true);
  run();
  EXPECT_EQ(bodies(moved.receive()), (Texts{"a", "b"}));
}

TEST_F(HandOverTest, ARestartedNodeKeepsTheJobsThatItGotBeforeItMetTheNextLeader) {
  begin(GracePlot::leader_stays);
  kill(1);
  restart(1);
  join(1, 2);
  TestClient& restarted = worker_on(1, {});
  submit({"a"});
  ASSERT_EQ(bodies(restarted.receive()), Texts{"a"});
  TestClient& other = worker_on(3, {});
  elect(3);
  elapse(2'000);
  join(1, 3);
  while (deliver_one()) turn(node(3));
  elapse(1'000);
  EXPECT_EQ(bodies(other.receive()), Texts{});
  EXPECT_EQ(stats().unacked, 1U);
}

TEST_F(HandOverTest, APurgeLeavesTheWithheldMessagesOfANodeThatNeverReports) {
  begin(GracePlot::leader_is_silent);
  worker_on(1, {1});
  submit({"held"});
  fall_silent();
  submit({"a", "b"});
  submitter_.send(1, amqp::QueuePurge{0, "q", false});
  elapse(20'000);
  EXPECT_EQ(submitter_.receive().at(0).frame.as<amqp::QueuePurgeOk>().message_count, 2U);
  EXPECT_EQ(stats().ready_bytes, 4U);
  EXPECT_EQ(bodies(worker_on(3, {}).receive()), Texts{"held"});
}

TEST_F(HandOverTest, AConsumerOfASilentHomeIsCancelledAfterTheTickTime) {
  begin(GracePlot::without_replicas);
  TestClient& worker = worker_on(1, {});
  fall_silent();
  elapse(58'000);
  EXPECT_TRUE(worker.receive().empty());
  elapse(2'000);
  const auto told = worker.receive();
  ASSERT_EQ(told.size(), 1U);
  EXPECT_EQ(told.front().id(), amqp::BasicCancel::kId);
}

TEST_F(HandOverTest, ASteadyFlowOfAutoAckIsSettledInPeriods) {
  begin(GracePlot::without_replicas);
  TestClient& worker = worker_on(1, {0, true});
  for (int n = 0; n < 10; ++n) submit({"a"});
  EXPECT_EQ(worker.receive().size(), 10U);
  EXPECT_EQ(unacked_on(2, "q"), 8U);
  ClusterTest::pass(25);
  EXPECT_EQ(unacked_on(2, "q"), 0U);
  EXPECT_EQ(broker(2).queue("/", "q")->stats().counters.deliver_no_ack, 10U);
}

TEST_F(HandOverTest, AutoAckBeyondTheWindowLosesNothingOnTheWire) {
  begin(GracePlot::leader_stays);
  TestClient& worker = worker_on(1, {0, true});
  const Texts beyond_the_window(40, std::string(100'000, 'x'));
  submit(beyond_the_window);
  for (std::size_t got = 0, rounds = 0; got < beyond_the_window.size(); run()) {
    got += worker.receive().size();
    ASSERT_LT(++rounds, 100U);
  }
  submit_up_to_the_wire({"a"});
  fall_silent();
  come_back();
  EXPECT_EQ(bodies(worker.receive()), Texts{"a"});
  EXPECT_EQ(stats().unacked, 0U);
}

TEST_F(HandOverTest, APlannedMoveMarksNoDeliveryThatIsStillOnTheWire) {
  begin(GracePlot::leader_stays);
  TestClient& worker = worker_on(1, {});
  submit_up_to_the_wire({"a", "b"});
  elect(3);
  turn(node(2));
  const auto slow = std::exchange(net_.wire(2, 1), {});
  publish(worker, "q", "c");
  run();
  EXPECT_EQ(stats().counters.publish, 1U) << "publishers do not wait for the slow link";
  net_.wire(2, 1) = slow;
  run();
  const auto got = worker.receive();
  EXPECT_EQ(bodies(got), (Texts{"a", "b", "c"}));
  for (const Received& one : got) EXPECT_FALSE(one.frame.as<amqp::BasicDeliver>().redelivered);
  EXPECT_EQ(stats().unacked, 3U);
}

TEST_F(HandOverTest, APlannedMoveMarksNoDeliveryOnALinkThatIsSlowerThanTheGrace) {
  set_grace(2'000);
  begin(GracePlot::leader_stays);
  TestClient& worker = worker_on(1, {});
  submit_up_to_the_wire({"a", "b"});
  net_.stalled = {2, 1};
  elect(3);
  TestClient& other = worker_on(3, {});
  for (int steps = 0; steps < 80; ++steps) pass(100);
  net_.stalled = {};
  run();
  const auto got = worker.receive();
  EXPECT_EQ(bodies(got), (Texts{"a", "b"}));
  for (const Received& one : got) EXPECT_FALSE(one.frame.as<amqp::BasicDeliver>().redelivered);
  EXPECT_TRUE(other.receive().empty());
}

TEST_F(HandOverTest, APlannedMoveMarksNoAnswerToAGetThatIsStillOnTheWire) {
  begin(GracePlot::leader_stays);
  for (const MemberId next : {1, 3}) {
    elect(2);
    submit({"a"});
    TestClient& getter = client_on(1);
    net_.stalled = {2, 1};
    getter.send(1, amqp::BasicGet{0, "q", true});
    run();
    ASSERT_EQ(stats().unacked, 1U);
    elect(next);
    run();
    net_.stalled = {};
    run();
    EXPECT_FALSE(getter.receive().at(0).frame.as<amqp::BasicGetOk>().redelivered);
    EXPECT_EQ(stats().ready + stats().unacked, 0U);
  }
}

TEST_F(HandOverTest, TwoMovesMarkNoDeliveryBehindTheAnswerToASubscription) {
  begin(GracePlot::leader_stays, single_active());
  submit({"a"});
  net_.stalled = {2, 1};
  TestClient& worker = worker_on(1, {});
  TestClient& waiting = worker_on(3, {});
  for (const MemberId next : {1, 3}) {
    elect(next);
    run();
  }
  net_.stalled = {};
  submit({"b"});
  const auto got = worker.receive();
  EXPECT_EQ(bodies(got), (Texts{"a", "b"}));
  for (const Received& one : got) EXPECT_FALSE(one.frame.as<amqp::BasicDeliver>().redelivered);
  EXPECT_TRUE(waiting.receive().empty());
}

TEST_F(HandOverTest, AReturnedJobStaysWithTheSilentWorkerThatHasGotItSince) {
  begin(GracePlot::leader_is_silent);
  TestClient& first = worker_on(3, {});
  submit({"a"});
  TestClient& silent = worker_on(1, {});
  first.send(1, amqp::BasicCancel{"worker", true});
  first.send(1, amqp::BasicNack{1, false, true});
  run();
  ASSERT_EQ(bodies(silent.receive()), Texts{"a"});
  TestClient& other = worker_on(2, {});
  fall_silent();
  come_back();
  EXPECT_TRUE(other.receive().empty());
  EXPECT_EQ(stats().unacked, 1U);
}

TEST(InterruptionsTest, ASilenceCountsOnlyForItsMemberAndOnlyOnce) {
  Interruptions all;
  all.note_gap(100);
  all.note_silence(2, 1'500);
  EXPECT_GE(all.longest_since(0, 2), 1'500);
  EXPECT_EQ(all.longest_since(0, 3), 0);
  EXPECT_EQ(all.longest_since(all.count(), 2), 0);
}

TEST_F(HandOverTest, AGetThatReachesOnlyTheDeposedLeaderGoesToTheNextOne) {
  begin(GracePlot::leader_stays);
  submit({"a"});
  TestClient& getter = client_on(1);
  net_.stalled = {1, 2};
  getter.send(1, amqp::BasicGet{0, "q", false});
  run();
  elect(3);
  run();
  net_.stalled = {};
  run();
  EXPECT_EQ(getter.receive().at(0).body, "a");
}

TEST_F(HandOverTest, ADeclarationWhoseAnswerIsLostWaitsForTheQueuesNode) {
  begin(GracePlot::without_replicas);
  submit({"a"});
  broker(1).clients().rooms().requests().set_limit(60'000);
  TestClient& client = client_on(1);
  amqp::QueueDeclare passive;
  passive.queue = "q";
  passive.passive = true;
  client.send(1, passive);
  fall_silent();
  ASSERT_TRUE(client.receive().empty());
  come_back();
  elapse(3'000);
  EXPECT_EQ(client.receive().at(0).frame.as<amqp::QueueDeclareOk>().message_count, 1U);
}

class LateWakeTest : public GraceFixture {
 protected:
  /// Returns a worker whose node has just read a delivery that another worker has got meanwhile.
  TestClient& wake_after_the_grace(Wish wish, Millis pause = 16'000) {
    begin(GracePlot::leader_stays);
    elapse(500);
    TestClient& first = worker_on(1, wish);
    submit_up_to_the_wire({"a"});
    const auto in_socket = std::exchange(net_.wire(2, 1), {});
    node(1).alive = false;
    TestClient& second = worker_on(3, {});
    give_up(2, 1);
    elapse(pause);
    EXPECT_EQ(bodies(second.receive()), Texts{"a"});
    node(1).alive = true;
    for (const std::string& frame : in_socket) broker(1).pipes().on_frame(2, frame);
    return first;
  }
};

TEST_F(LateWakeTest, TheNodeDeliversNothingFromItsSockets) {
  TestClient& worker = wake_after_the_grace({});
  elapse(1'000);
  EXPECT_TRUE(worker.receive().empty());
  EXPECT_EQ(stats().consumers, 2U);
}

TEST_F(LateWakeTest, AGraceBelowASecondAlsoEndsTheRightsOfThePausedNode) {
  set_grace(400);
  TestClient& worker = wake_after_the_grace({}, 500);
  elapse(1'000);
  EXPECT_TRUE(worker.receive().empty());
}

TEST_F(LateWakeTest, TheDeletionOfTheQueueFlushesNoOutdatedDelivery) {
  TestClient& worker = wake_after_the_grace({.no_ack = true});
  everywhere(metadata::DeleteQueues{{uid_}});
  run();
  const auto got = worker.receive();
  ASSERT_EQ(got.size(), 1U);
  EXPECT_EQ(got[0].frame.as<amqp::BasicCancel>().consumer_tag, "worker");
}

}  // namespace
}  // namespace warren::broker::test
