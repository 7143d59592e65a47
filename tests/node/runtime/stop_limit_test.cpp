#include "node/runtime/stop_limit.h"

#include <gtest/gtest.h>

#include <future>

namespace warren::server {
namespace {

TEST(StopLimitTest, AStopThatTakesTooLongIsEnded) {
  std::promise<void> ended;
  const std::jthread limit = limit_stop(1, [&] { ended.set_value(); });
  ended.get_future().wait();
}

TEST(StopLimitTest, AStopInTimeIsLeftAlone) {
  constexpr Millis kDay = 86'400'000;
  bool ended = false;
  {
    const std::jthread limit = limit_stop(kDay, [&] { ended = true; });
  }
  EXPECT_FALSE(ended);
}

}  // namespace
}  // namespace warren::server
