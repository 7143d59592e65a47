// The loop's clock: what a turn may rely on.

#include "node/net/loop.h"

#include <gtest/gtest.h>

namespace warren::server {
namespace {

/// A leader uses this clock to decide whether it may still deliver. A pause (SIGSTOP, or a
/// suspended laptop) can fall between the request for a turn and the turn itself.
TEST(LoopTest, TurnAfterASleepReadsTheClock) {
  constexpr Millis kSleep = 20;
  Loop loop;
  Millis woke = 0;
  Millis seen = 0;
  loop.on_turn([&] {
    seen = loop.steady_ms();
    loop.stop();
  });
  loop.post([&] {
    loop.want_turn();
    Loop outside;  // time passes, and nobody here reads the clock
    const Millis slept = outside.steady_ms();
    while (outside.steady_ms() < slept + kSleep) outside.refresh();
    woke = outside.steady_ms();
  });
  loop.run();
  ASSERT_NE(woke, 0);
  EXPECT_GE(seen, woke);
}

}  // namespace
}  // namespace warren::server
