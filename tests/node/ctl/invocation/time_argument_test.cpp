// The times that an operator may type after --since.

#include "node/ctl/invocation/time_argument.h"

#include <gtest/gtest.h>

namespace warren::ctl {
namespace {

constexpr Millis kFirstOfMarchMs = 1'772'323'200'000;  // 2026-03-01 00:00 UTC

TEST(TimeArgumentTest, AgesDatesAndMillisecondsAreRead) {
  EXPECT_EQ(parse_time_argument("15m", kFirstOfMarchMs), kFirstOfMarchMs - 900'000);
  EXPECT_EQ(parse_time_argument("999999999999999d", kFirstOfMarchMs), 0);
  EXPECT_EQ(parse_time_argument("1772323200001", 0), kFirstOfMarchMs + 1);
  EXPECT_EQ(parse_time_argument("2026-03-01T00:01Z", 0), kFirstOfMarchMs + 60'000);
  EXPECT_EQ(parse_time_argument("2026-03-01 01:00:05.12+01:00", 0), kFirstOfMarchMs + 5'120);
  EXPECT_EQ(parse_time_argument("2026-03-01", 0), parse_time_argument("2026-03-01 00:00", 0));
}

TEST(TimeArgumentTest, AnythingElseIsRefused) {
  for (const char* text :
       {"", "15", "1772323200", "-5m", "5w", "2026-02-30", "2026-03-01 15", "now"})
    EXPECT_EQ(parse_time_argument(text, kFirstOfMarchMs), std::nullopt) << text;
}

}  // namespace
}  // namespace warren::ctl
