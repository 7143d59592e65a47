#include "node/net/running_clock.h"

#include <gtest/gtest.h>

namespace warren::server {
namespace {

TEST(RunningClockTest, FollowsTheSteadyClockAndLeavesPausesOut) {
  RunningClock clock;
  clock.advance_to(50'000);
  clock.advance_to(50'500);
  EXPECT_EQ(clock.now(), 50'500);
  clock.advance_to(58'000);
  EXPECT_EQ(clock.now(), 50'500);
  clock.advance_to(58'400);
  EXPECT_EQ(clock.now(), 50'900);
}

TEST(RunningClockTest, StandsStillWhileInputIsHeldBackButNotForEver) {
  RunningClock clock;
  clock.advance_to(1'000);
  clock.stop_for(700);
  clock.advance_to(1'500);
  EXPECT_EQ(clock.now(), 1'000);
  clock.advance_to(2'000);
  EXPECT_EQ(clock.now(), 1'300);
  clock.stop_for(700);
  clock.advance_to(2'100);
  clock.resume();
  clock.advance_to(2'200);
  EXPECT_EQ(clock.now(), 1'400);
}

TEST(RunningClockTest, TheNodeIsAwakeFromWhenItReadsItsClientsAfterALongPause) {
  RunningClock clock;
  clock.advance_to(1'000);
  EXPECT_FALSE(clock.time_awake());
  clock.advance_to(9'000);
  clock.stop_for(3'000);
  clock.advance_to(9'700);
  clock.resume();
  clock.advance_to(10'500);
  EXPECT_EQ(clock.time_awake(), 800);
  clock.advance_to(11'000);
  clock.stop_for(3'000);
  clock.resume();
  EXPECT_EQ(clock.time_awake(), 1'300) << "a short pause does not count";
}

}  // namespace
}  // namespace warren::server
