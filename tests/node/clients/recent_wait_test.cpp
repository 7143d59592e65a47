// A wait is reported for some seconds after its end, unless it was too short to matter.
#include <gtest/gtest.h>

#include "node/broker/wait_reason.h"

namespace warren::broker {
namespace {

class RecentWaitTest : public ::testing::Test {
 protected:
  void wait_and_publish(PublisherWait wait, Millis waiting_ms, Millis publishing_ms) {
    recent_.record(wait, now_);
    now_ += waiting_ms;
    recent_.record({}, now_);
    now_ += publishing_ms;
  }
  WaitReason reported() const { return recent_.get(now_).reason; }

  RecentWait recent_;
  Millis now_{1'000};
};

TEST_F(RecentWaitTest, TheShortestWaitForAQuotaIsReportedAndThenForgotten) {
  wait_and_publish({WaitReason::rate_quota}, 1, RecentWait::kRememberedMs - 1);
  EXPECT_EQ(reported(), WaitReason::rate_quota);
  ++now_;
  EXPECT_EQ(reported(), WaitReason::none);
}

TEST_F(RecentWaitTest, ALongWaitIsRememberedFromItsEndWithItsQueue) {
  wait_and_publish({WaitReason::queue_behind, 7}, 60'000, 1'000);
  wait_and_publish({WaitReason::turn}, 1'000, 0);
  EXPECT_EQ(reported(), WaitReason::queue_behind);
  EXPECT_EQ(recent_.get(now_).subject, 7U);
}

TEST_F(RecentWaitTest, ShortWaitsAreReportedOnlyIfTheyTakeATenthOfTheTime) {
  for (int round = 0; round < 1'000; ++round) wait_and_publish({WaitReason::fair_share}, 2, 20);
  EXPECT_EQ(reported(), WaitReason::none);
  for (int round = 0; round < 1'000; ++round) wait_and_publish({WaitReason::fair_share}, 2, 16);
  EXPECT_EQ(reported(), WaitReason::fair_share);
  for (int round = 0; round < 1'000; ++round) wait_and_publish({WaitReason::fair_share}, 2, 20);
  EXPECT_EQ(reported(), WaitReason::none);
}

TEST_F(RecentWaitTest, AlarmsAndHoldsAreNotReportedAfterTheirEnd) {
  wait_and_publish({WaitReason::alarm}, 1'000, 0);
  wait_and_publish({WaitReason::held_queue}, 1'000, 0);
  EXPECT_EQ(reported(), WaitReason::none);
}

}  // namespace
}  // namespace warren::broker
