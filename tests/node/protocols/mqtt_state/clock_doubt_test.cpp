#include "node/protocols/mqtt/state/clock_doubt.h"

#include <gtest/gtest.h>

namespace warren::broker::mqtt_state {
namespace {

TEST(ClockDoubtTest, AJumpIsDistrustedForADay) {
  ManualClock clock;
  ClockDoubt doubt(clock);
  clock.jump_wall(3'600'000);
  EXPECT_EQ(doubt.measure().behind_ms, 0);
  clock.advance(ClockDoubt::kDoubtMs - 1);
  EXPECT_EQ(doubt.measure().ahead_ms, 3'600'000);
  clock.advance(1);
  EXPECT_EQ(doubt.measure().ahead_ms, 0);
}

TEST(ClockDoubtTest, SmallCorrectionsAreTrustedAndAJumpBackIsBounded) {
  ManualClock clock;
  ClockDoubt doubt(clock);
  clock.jump_wall(-1'000);
  EXPECT_EQ(doubt.measure().behind_ms, 0);
  clock.jump_wall(-10 * ClockDoubt::kDoubtMs);
  EXPECT_EQ(doubt.measure().behind_ms, ClockDoubt::kDoubtMs);
}

}  // namespace
}  // namespace warren::broker::mqtt_state
