#include "cluster/membership/stop_deadlock.h"

#include <gtest/gtest.h>

namespace warren::membership {
namespace {

bool ends_stop_wait(const std::vector<StopIntent>& others) {
  StopDeadlock deadlock;
  EXPECT_FALSE(deadlock.is_stuck(others, 0));
  return deadlock.is_stuck(others, StopDeadlock::kPatienceMs);
}

TEST(StopDeadlockTest, TheWaitEndsOnlyIfNoMemberStaysAndTooFewAreLeft) {
  using enum StopIntent;
  EXPECT_TRUE(ends_stop_wait({silent, leaves}));
  EXPECT_TRUE(ends_stop_wait({silent, silent}));
  EXPECT_TRUE(ends_stop_wait({leaves}));
  EXPECT_FALSE(ends_stop_wait({silent, stays}));
  EXPECT_FALSE(ends_stop_wait({leaves, leaves}));
}

TEST(StopDeadlockTest, AMemberThatStartsBeginsThePatienceAnew) {
  using enum StopIntent;
  StopDeadlock deadlock;
  EXPECT_FALSE(deadlock.is_stuck({silent, leaves}, 0));
  EXPECT_FALSE(deadlock.is_stuck({stays, leaves}, 1));
  EXPECT_FALSE(deadlock.is_stuck({stays, leaves}, 5'000));
  EXPECT_FALSE(deadlock.is_stuck({silent, leaves}, StopDeadlock::kPatienceMs));
}

TEST(StopDeadlockTest, APauseBetweenTheCommandsOfAHookDoesNotProlongTheWait) {
  using enum StopIntent;
  StopDeadlock deadlock;
  EXPECT_FALSE(deadlock.is_stuck({silent, leaves}, 0));
  EXPECT_FALSE(deadlock.is_stuck({silent, stays}, StopDeadlock::kPatienceMs));
  EXPECT_TRUE(deadlock.is_stuck({silent, leaves}, StopDeadlock::kPatienceMs + 200));
}

}  // namespace
}  // namespace warren::membership
