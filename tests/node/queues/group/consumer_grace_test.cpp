// The consumers of a node that is silent for a while, with and without a change of leader.

#include <random>
#include <set>
#include <string>
#include <vector>

#include "tests/node/queues/group/grace_fixture.h"
#include "tests/support/seeds.h"

namespace warren::broker::test {
namespace {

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

TEST_P(ConsumerGraceTest, JobsThatHaveMovedStayWithTheirNewWorkerAtTheNextLeader) {
  begin(GetParam());
  TestClient& first = worker_on(1, {3});
  submit({"a", "b"});
  TestClient& second = worker_on(3, {2});
  fall_silent();
  elapse(14'500);
  ASSERT_EQ(bodies(second.receive()), (Texts{"a", "b"}));
  come_back();
  submit({"c"});
  ASSERT_EQ(bodies(first.receive()), (Texts{"a", "b", "c"}));
  if (GetParam() != GracePlot::without_replicas) elect(3);
  elapse(1'000);
  first.disconnect();
  elapse(1'000);
  ack(second, 1);
  ack(second, 2);
  elapse(1'000);
  EXPECT_EQ(bodies(second.receive()), Texts{"c"});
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

}  // namespace
}  // namespace warren::broker::test
