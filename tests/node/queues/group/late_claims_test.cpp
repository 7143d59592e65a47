// Two nodes report one message after the new leader has begun to serve. The client of one has
// returned it, and the former leader has passed it on to the client of the other.

#include "tests/node/queues/group/grace_fixture.h"

namespace warren::broker::test {
namespace {

/// The parameter is the node whose worker returns the message. It decides the order of the reports.
class LateClaimsTest : public GraceFixture, public testing::WithParamInterface<MemberId> {
 protected:
  /// Returns the worker that holds the message now. A classic queue does not log the return.
  TestClient& pass_job_on() {
    begin(GracePlot::leader_is_silent);
    TestClient& first = worker_on(GetParam(), {1});
    submit({"a"});
    EXPECT_EQ(bodies(first.receive()), Texts{"a"});
    TestClient& second = worker_on(4 - GetParam(), {1});
    elapse(1'000);
    first.disconnect();
    run();
    EXPECT_EQ(bodies(second.receive()), Texts{"a"});
    return second;
  }
  /// Node 2 takes over alone, and then gets both reports at once. Returns a worker on that node.
  TestClient& take_over_before_the_reports() {
    isolate(2);
    for (const MemberId other : {1, 3}) {
      give_up(2, other);
      give_up(other, 2);
    }
    elect(2);
    elapse(1'000);
    TestClient& idle = worker_on(2, {});
    come_back(2);
    elapse(20'000);
    return idle;
  }
};

INSTANTIATE_TEST_SUITE_P(ReturnedOn, LateClaimsTest, testing::Values(1, 3));

TEST_P(LateClaimsTest, TheMessageStaysWithTheWorkerThatHoldsIt) {
  TestClient& holder = pass_job_on();
  TestClient& idle = take_over_before_the_reports();
  EXPECT_TRUE(idle.receive().empty());
  EXPECT_TRUE(holder.receive().empty());
  holder.disconnect();
  elapse(1'000);
  EXPECT_EQ(bodies(idle.receive()), Texts{"a"});
}

TEST_P(LateClaimsTest, AnAcknowledgedMessageStaysGone) {
  TestClient& holder = pass_job_on();
  ack(holder, 1);
  TestClient& idle = take_over_before_the_reports();
  EXPECT_TRUE(idle.receive().empty());
  EXPECT_TRUE(holder.receive().empty());
  EXPECT_EQ(unacked_on(2, "q") + ready_on(2, "q"), 0U);
}

TEST_P(LateClaimsTest, ARejectedMessageStaysGone) {
  TestClient& holder = pass_job_on();
  holder.send(1, amqp::BasicReject{1, false});
  TestClient& idle = take_over_before_the_reports();
  EXPECT_TRUE(idle.receive().empty());
  EXPECT_TRUE(holder.receive().empty());
  EXPECT_EQ(stats().counters.dropped[DeathReason::rejected], 1U);
}

}  // namespace
}  // namespace warren::broker::test
