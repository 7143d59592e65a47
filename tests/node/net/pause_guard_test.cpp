// Client input is held back after the node has been paused.
#include "node/net/pause_guard.h"

#include <gtest/gtest.h>

namespace warren::server {
namespace {

struct PauseGuardTest : testing::Test {
  std::vector<std::function<void(bool)>> asked;
  PauseGuard pause{300,
                   [this](std::function<void(bool)> done) { asked.push_back(std::move(done)); }};
};

TEST_F(PauseGuardTest, NothingWaitsWhileTheNodeRunsOrIsAlone) {
  pause.tick(1'000, true);
  EXPECT_FALSE(pause.holds(1'300));
  pause.tick(1'300, false);
  EXPECT_FALSE(pause.holds(9'000));
  EXPECT_TRUE(asked.empty());
}

TEST_F(PauseGuardTest, InputWaitsForAnAnswerThatWasAskedForBehindTheLastPause) {
  pause.tick(1'000, true);
  ASSERT_TRUE(pause.holds(2'000));
  int gone_on = 0;
  pause.then([&] { ++gone_on; });
  pause.tick(3'000, true);
  ASSERT_EQ(asked.size(), 2U);
  asked[0](true);
  EXPECT_TRUE(pause.holds(3'000));
  EXPECT_EQ(gone_on, 0);
  asked[1](true);
  EXPECT_FALSE(pause.holds(3'000));
  EXPECT_EQ(gone_on, 1);
}

TEST_F(PauseGuardTest, InputWaitsForOneFailureAtMost) {
  for (const Millis now : {1'000, 2'000, 3'000}) pause.tick(now, true);
  ASSERT_TRUE(pause.holds(3'000));
  asked.at(0)(false);
  EXPECT_FALSE(pause.holds(3'000));
}

}  // namespace
}  // namespace warren::server
