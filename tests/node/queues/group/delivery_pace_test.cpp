// max-delivery-rate and max-unacked hold over all nodes, through changes of leader and the grace.

#include <string>

#include "tests/node/queues/group/grace_fixture.h"

namespace warren::broker::test {
namespace {

class DeliveryPaceTest : public GraceFixture, public testing::WithParamInterface<GracePlot> {
 protected:
  void begin_with(const std::string& keys, GracePlot plot) {
    everywhere(metadata::PutPolicy{{"/", "pace", ".*", "queues", keys, 0, false}});
    begin(plot);
    submit(Texts(100, "job"));
  }
  static std::size_t received(TestClient& worker) { return bodies(worker.receive()).size(); }
};

INSTANTIATE_TEST_SUITE_P(Plots, DeliveryPaceTest,
                         testing::Values(GracePlot::leader_stays, GracePlot::leader_is_silent,
                                         GracePlot::without_replicas));

TEST_P(DeliveryPaceTest, TheJobsOfASilentNodeCountUntilTheGraceEnds) {
  begin_with(R"({"max-unacked":2})", GetParam());
  EXPECT_EQ(received(worker_on(1, {})), 2U);
  TestClient& second = worker_on(3, {});
  fall_silent();
  elapse(13'000);
  EXPECT_EQ(received(second), 0U);
  elapse(2'000);
  EXPECT_EQ(received(second), 2U);
}

TEST_P(DeliveryPaceTest, AnAcknowledgementInTheSilenceMakesRoomWhenTheNodeReturns) {
  begin_with(R"({"max-unacked":2})", GetParam());
  TestClient& first = worker_on(1, {});
  EXPECT_EQ(received(first), 2U);
  TestClient& second = worker_on(3, {});
  fall_silent();
  ack(first, 1);
  come_back();
  EXPECT_EQ(received(first) + received(second), 1U);
}

TEST_P(DeliveryPaceTest, AnAutoAckConsumerOnAnotherNodeIsServed) {
  begin_with(R"({"max-unacked":10})", GetParam());
  TestClient& worker = worker_on(3, {0, true});
  elapse(500);
  EXPECT_EQ(received(worker), 100U);
}

using PacedLeadersTest = DeliveryPaceTest;

TEST_F(PacedLeadersTest, ANewLeaderCountsTheJobsInWork) {
  begin_with(R"({"max-unacked":3})", GracePlot::leader_stays);
  TestClient& worker = worker_on(1, {});
  EXPECT_EQ(received(worker), 3U);
  std::uint64_t tag = 0;
  for (const MemberId leader : {3, 1, 2}) {
    elect(leader);
    elapse(1'000);
    EXPECT_EQ(received(worker), 0U);
    ack(worker, ++tag);
    run();
    EXPECT_EQ(received(worker), 1U);
  }
}

TEST_F(PacedLeadersTest, ABusyWorkerGetsNoPlacesOfAWorkerOnAnotherNode) {
  everywhere(metadata::PutPolicy{{"/", "pace", ".*", "queues", R"({"max-unacked":4})", 0, false}});
  begin(GracePlot::leader_stays);
  TestClient& busy = worker_on(1, {});
  TestClient& quick = worker_on(3, {});
  submit(Texts(100, "job"));
  EXPECT_EQ(received(busy), 2U);
  std::uint64_t tag = 0;
  for (const MemberId leader : {1, 2, 3, 1, 3, 2}) {
    for (int round = 0; round < 3; ++round) {
      EXPECT_EQ(received(quick), 2U) << "before the election of " << leader;
      ack(quick, ++tag);
      ack(quick, ++tag);
      if (round == 2) elect(leader);
      elapse(500);
    }
    EXPECT_EQ(received(busy), 0U) << "after the election of " << leader;
  }
}

TEST_F(PacedLeadersTest, AWorkerWithAChannelPrefetchOnAnotherNodeKeepsItsPlace) {
  everywhere(metadata::PutPolicy{{"/", "pace", ".*", "queues", R"({"max-unacked":3})", 0, false}});
  begin(GracePlot::leader_stays);
  TestClient& busy = worker_on(2, {});
  TestClient& quick = worker_on(3, {});
  ask(quick, amqp::BasicQos{0, 1, true});
  submit(Texts(100, "job"));
  for (std::uint64_t tag = 1; tag <= 20; ++tag) {
    ASSERT_EQ(received(quick), 1U);
    ack(quick, tag);
    run();
  }
  EXPECT_EQ(received(busy), 2U);
}

TEST_F(PacedLeadersTest, ANewLeaderKeepsTheRateWithoutABurst) {
  begin_with(R"({"max-delivery-rate":4})", GracePlot::leader_stays);
  elapse(60'000);
  TestClient& first = worker_on(1, {});
  TestClient& second = worker_on(3, {});
  EXPECT_EQ(received(first) + received(second), 4U);
  for (const MemberId leader : {3, 1, 2}) {
    elect(leader);
    elapse(2'000);
    EXPECT_EQ(received(first) + received(second), 8U);
  }
}

}  // namespace
}  // namespace warren::broker::test
