#include "node/net/turn_gathering.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <string>
#include <utility>

#include "node/net/loop.h"

namespace warren::server {
namespace {

/// Records each turn as 'T'.
class TurnGatheringTest : public testing::Test {
 protected:
  TurnGatheringTest() {
    loop_.on_turn([this] {
      events_ += 'T';
      if (further_turns_-- > 0) loop_.want_turn();
    });
  }

  std::string run(std::function<void()> handler) {
    loop_.io().restart();
    loop_.post(std::move(handler));
    loop_.run();
    return std::exchange(events_, {});
  }

  /// Makes `count` handlers ready at once. Each is recorded as 'h', and asks for a turn.
  std::string burst(int count) {
    return run([this, count] {
      for (int i = 0; i < count; ++i)
        loop_.post([this] {
          events_ += 'h';
          loop_.want_turn();
        });
    });
  }

  /// Sends lone events. A stall of the host makes a turn long, so one attempt may not be enough.
  void await_direct_turns() {
    for (int tries = 0; burst(2) != "hThT"; ++tries) {
      ASSERT_LT(tries, 100);
      for (int i = 0; i < 8; ++i) ASSERT_EQ(burst(1), "hT");
    }
  }

  Loop loop_;
  std::string events_;
  int further_turns_{0};
};

TEST_F(TurnGatheringTest, AQuietLoopTakesTurnsDirectlyUntilABurstComes) {
  await_direct_turns();
  EXPECT_LE(std::ranges::count(burst(1'000), 'T'), 33);
  EXPECT_EQ(burst(3), "hhhT");
}

TEST_F(TurnGatheringTest, AFewLoneTurnsBetweenBurstsDoNotEndTheGathering) {
  burst(100);
  for (int round = 0; round < 20; ++round) {
    for (int i = 0; i < 4; ++i) burst(1);
    EXPECT_EQ(burst(3), "hhhT");
  }
}

TEST_F(TurnGatheringTest, LongWorkBeginsBeforeALaterHandlerAndSoonLetsItIn) {
  await_direct_turns();
  further_turns_ = 20;
  const std::string events = run([this] {
    loop_.want_turn();
    loop_.post([this] { events_ += 'h'; });
  });
  EXPECT_TRUE(events.starts_with("Th") || events.starts_with("TTh")) << events;
  EXPECT_EQ(std::ranges::count(events, 'T'), 21);
}

TEST_F(TurnGatheringTest, AStoppedLoopKeepsItsTurnForTheNextRun) {
  await_direct_turns();
  const std::string events = run([this] {
    loop_.want_turn();
    loop_.stop();
  });
  EXPECT_EQ(events, "");
  EXPECT_EQ(run([] {}), "T");
}

}  // namespace
}  // namespace warren::server
