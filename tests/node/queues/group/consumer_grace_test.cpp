// The consumers of a node that is silent for a while, with and without a change of leader.

#include <random>
#include <set>
#include <string>
#include <vector>

#include "node/broker/memory/client_rooms.h"
#include "tests/node/queues/group/group_fixture.h"
#include "tests/support/seeds.h"

namespace warren::broker::test {
namespace {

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
    queue_.has_roster = true;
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

class ConsumerGraceTest : public GraceFixture, public testing::WithParamInterface<GracePlot> {
 protected:
  /// Returns a worker on node 1 that holds "a" and "b".
  TestClient& begin_with_busy_worker(FieldTable arguments = {}, bool exclusive = false) {
    begin(GetParam(), std::move(arguments));
    TestClient& worker = worker_on(1, {2, false, exclusive});
    submit({"a", "b"});
    EXPECT_EQ(bodies(worker.receive()), (Texts{"a", "b"}));
    return worker;
  }
};

INSTANTIATE_TEST_SUITE_P(Plots, ConsumerGraceTest,
                         testing::Values(GracePlot::leader_stays, GracePlot::leader_is_silent,
                                         GracePlot::without_replicas));

TEST_P(ConsumerGraceTest, RunningJobsStayWithTheirWorkerWhileOthersFlow) {
  TestClient& first = begin_with_busy_worker();
  TestClient& second = worker_on(3, {});
  fall_silent();
  ack(first, 1);
  submit({"c"});
  elapse(13'000);
  EXPECT_EQ(bodies(second.receive()), Texts{"c"});
  come_back();
  EXPECT_EQ(unacked_on(2, "q"), 2U);
  elapse(20'000);
  ack(first, 2);
  run();
  EXPECT_TRUE(first.receive().empty());
  EXPECT_TRUE(second.receive().empty());
  EXPECT_EQ(unacked_on(2, "q") + ready_on(2, "q"), 1U);
}

TEST_P(ConsumerGraceTest, JobsMoveAfterTheGraceAndTheConsumerStillReturns) {
  TestClient& first = begin_with_busy_worker();
  TestClient& second = worker_on(3, {2});
  fall_silent();
  elapse(14'500);
  EXPECT_EQ(bodies(second.receive()), (Texts{"a", "b"}));
  come_back();
  submit({"c"});
  EXPECT_EQ(bodies(first.receive()), Texts{"c"});
}

TEST_P(ConsumerGraceTest, ASoleWorkerKeepsItsJobsBeyondTheGrace) {
  TestClient& worker = begin_with_busy_worker();
  fall_silent();
  ack(worker, 1);
  elapse(30'000);
  come_back();
  EXPECT_TRUE(worker.receive().empty());
  EXPECT_EQ(unacked_on(2, "q"), 1U);
}

TEST_P(ConsumerGraceTest, APolicyShortensTheGrace) {
  set_grace(4'000);
  begin_with_busy_worker();
  TestClient& second = worker_on(3, {});
  fall_silent();
  elapse(2'500);
  EXPECT_TRUE(second.receive().empty());
  elapse(1'000);
  EXPECT_EQ(bodies(second.receive()), (Texts{"a", "b"}));
}

TEST_P(ConsumerGraceTest, TheEndOfTheProcessFreesItsJobsAtOnce) {
  begin_with_busy_worker();
  TestClient& second = worker_on(3, {});
  fall_silent();
  give_up(2, 1, true);
  run();
  EXPECT_EQ(bodies(second.receive()), (Texts{"a", "b"}));
}

TEST_P(ConsumerGraceTest, ARestartOfTheNodeFreesItsJobsAtOnce) {
  begin_with_busy_worker();
  TestClient& second = worker_on(3, {});
  fall_silent();
  kill(1);
  restart(1);
  come_back();
  EXPECT_EQ(bodies(second.receive()), (Texts{"a", "b"}));
}

TEST_P(ConsumerGraceTest, ReturnsAndRejectionsInTheSilenceTakeEffect) {
  TestClient& worker = begin_with_busy_worker();
  fall_silent();
  worker.send(1, amqp::BasicNack{1, false, false});
  worker.send(1, amqp::BasicNack{2, false, true});
  come_back();
  EXPECT_EQ(bodies(worker.receive()), Texts{"b"});
  EXPECT_EQ(unacked_on(2, "q") + ready_on(2, "q"), 1U);
}

TEST_P(ConsumerGraceTest, AClientThatLeavesInTheSilenceFreesItsJobsAndItsPlace) {
  begin_with_busy_worker(single_active());
  TestClient& second = worker_on(3, {});
  fall_silent();
  node(1).clients.clear();
  come_back();
  EXPECT_EQ(bodies(second.receive()), (Texts{"a", "b"}));
}

TEST_P(ConsumerGraceTest, TheSingleActiveConsumerKeepsItsPlaceForTheGrace) {
  TestClient& first = begin_with_busy_worker(single_active());
  TestClient& second = worker_on(3, {});
  fall_silent();
  submit({"c"});
  elapse(10'000);
  come_back();
  ack(first, 1);
  run();
  EXPECT_EQ(bodies(first.receive()), Texts{"c"});
  EXPECT_TRUE(second.receive().empty());
  fall_silent();
  submit({"d"});
  elapse(15'000);
  come_back();
  submit({"e"});
  EXPECT_EQ(bodies(second.receive()), (Texts{"b", "c", "d", "e"}));
  EXPECT_TRUE(first.receive().empty());
}

TEST_P(ConsumerGraceTest, AWaitingConsumerOnTheSilentNodeHoldsNothingUp) {
  begin(GetParam(), single_active());
  TestClient& active = worker_on(3, {1});
  worker_on(1, {});
  submit({"a", "b"});
  fall_silent();
  ack(active, 1);
  run();
  EXPECT_EQ(bodies(active.receive()), (Texts{"a", "b"}));
}

TEST_P(ConsumerGraceTest, AConsumerThatHasLeftHoldsNothingUp) {
  begin_with_busy_worker();
  node(1).clients.clear();
  elapse(1'000);
  fall_silent();
  EXPECT_EQ(bodies(worker_on(3, {}).receive()), (Texts{"a", "b"}));
}

TEST_P(ConsumerGraceTest, TheExclusiveConsumerKeepsOthersOutForTheGrace) {
  begin_with_busy_worker({}, true);
  fall_silent();
  elapse(10'000);
  const auto refusal = worker_on(3, {}).receive();
  ASSERT_EQ(refusal.size(), 1U);
  EXPECT_EQ(refusal.front().id(), amqp::ConnectionClose::kId);
  elapse(5'000);
  EXPECT_EQ(bodies(worker_on(3, {0, false, true}).receive()), (Texts{"a", "b"}));
}

TEST_P(ConsumerGraceTest, AnAutoDeleteQueueEndsOnlyAfterTheTickTime) {
  auto_delete_ = true;
  begin_with_busy_worker();
  fall_silent();
  elapse(58'000);
  EXPECT_TRUE(exists());
  elapse(2'000);
  EXPECT_FALSE(exists());
}

TEST_P(ConsumerGraceTest, AQueueDoesNotExpireUnderASilentConsumer) {
  FieldTable arguments;
  arguments.set("x-expires", FieldValue(std::int64_t{2'000}));
  begin_with_busy_worker(arguments);
  fall_silent();
  elapse(30'000);
  EXPECT_TRUE(exists());
  elapse(32'000);
  EXPECT_FALSE(exists());
}

TEST_P(ConsumerGraceTest, AMessageFromAGetStaysWithItsClient) {
  begin(GetParam());
  submit({"a"});
  TestClient& getter = client_on(1);
  getter.send(1, amqp::BasicGet{0, "q", false});
  elapse(1'000);
  TestClient& second = worker_on(3, {});
  fall_silent();
  come_back();
  ack(getter, 1);
  elapse(20'000);
  EXPECT_TRUE(second.receive().empty());
  EXPECT_EQ(unacked_on(2, "q") + ready_on(2, "q"), 0U);
}

TEST_P(ConsumerGraceTest, RandomShortFaultsNeitherLoseNorDoubleAJob) {
  begin(GetParam());
  std::vector<TestClient*> workers;
  for (const MemberId member : {1, 3})
    for (const bool no_ack : {false, true}) workers.push_back(&worker_on(member, {3, no_ack}));
  std::multiset<std::string> submitted, done;
  const auto work = [&](std::size_t which) {
    for (const Received& got : workers[which]->receive()) {
      ASSERT_EQ(got.id(), amqp::BasicDeliver::kId);
      done.insert(got.body);
      if (which % 2 == 0) ack(*workers[which], got.frame.as<amqp::BasicDeliver>().delivery_tag);
    }
  };
  for (const std::uint64_t seed : test_seeds(300)) {
    SCOPED_TRACE(seed);
    std::mt19937_64 random(seed);
    const auto stir = [&] {
      for (auto steps = random() % 60; steps > 0; --steps) {
        const auto dice = random() % 8;
        if (dice == 0)
          publish(submitter_, "q", *submitted.insert(std::to_string(submitted.size())));
        if (dice == 1) work(random() % workers.size());
        if (dice == 2) commit();
        if (dice == 3 || dice == 4) deliver_one();
        if (dice > 4) turn(node(dice - 4));
      }
    };
    const MemberId silent = 1 + 2 * (random() % 2);
    stir();
    isolate(silent);
    for (const MemberId other : {MemberId{2}, 4 - silent}) {
      stir();
      if (random() % 2 == 0) broker(other).pipes().on_node_down(silent);
      if (random() % 2 == 0) broker(silent).pipes().on_node_down(other);
      if (plot_ != GracePlot::without_replicas && random() % 2 == 0) elect(other, random() % 3);
    }
    elapse(static_cast<Millis>(random() % 8'000));
    stir();
    come_back(silent);
    stir();
    if (plot_ == GracePlot::leader_is_silent) elect(1 + random() % 3, random() % 3);
    stir();
    elapse(500);
    for (std::size_t which = 0; which < workers.size(); ++which) work(which);
    ASSERT_EQ(done, submitted);
  }
}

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

TEST_F(HandOverTest, APurgeAlsoRemovesTheWithheldMessages) {
  begin(GracePlot::leader_is_silent);
  worker_on(1, {1});
  submit({"a", "b"});
  fall_silent();
  submitter_.send(1, amqp::QueuePurge{0, "q", true});
  elapse(20'000);
  EXPECT_EQ(stats().ready + stats().ready_bytes, 0U);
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

TEST_F(HandOverTest, AutoAckLosesNothingOnTheWireOfAnEarlierRelease) {
  net_.speaks_version_6 = true;
  isolate(1);
  come_back();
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
