// The warnings that the state of the revocation lists raises.

#include "node/runtime/revocation_watch.h"

#include <gtest/gtest.h>

namespace warren::server {
namespace {

using net::ListState;
constexpr std::time_t kListDay = 86'400;

std::string warning_kinds_of(const net::RevocationReport& report, std::time_t now = 0) {
  std::string kinds;
  for (const auto& one : revocation_warnings(report, "rabbit@a", now))
    kinds += one.kind.substr(one.kind.rfind('_') + 1) + " ";
  return kinds;
}

TEST(RevocationWatchTest, EachStateOfAListHasItsWarning) {
  const auto kinds = [](ListState state, bool is_covered = false) {
    return warning_kinds_of({.lists = {{.file = "f", .state = state, .is_covered = is_covered}}});
  };
  EXPECT_EQ(kinds(ListState::in_force), "");
  EXPECT_EQ(kinds(ListState::superseded), "");
  EXPECT_EQ(kinds(ListState::outdated), "missing ");
  EXPECT_EQ(kinds(ListState::not_yet_valid), "missing ");
  EXPECT_EQ(kinds(ListState::not_yet_valid, true), "");
  EXPECT_EQ(kinds(ListState::unused), "unused ");
  EXPECT_EQ(kinds(ListState::unreadable), "missing unused ");
  EXPECT_EQ(warning_kinds_of({}), "missing ");
  EXPECT_EQ(warning_kinds_of({{{.file = "f", .state = ListState::in_force}}, {"CN=a"}}),
            "missing ");
}

TEST(RevocationWatchTest, TheWarningCoversTheLastQuarterOfTheValidityAndAtMostAWeek) {
  const auto kinds = [](std::time_t days, std::time_t now) {
    return warning_kinds_of(
        {.lists = {{.file = "f", .state = ListState::in_force, .next_update = days * kListDay}}},
        now);
  };
  EXPECT_EQ(kinds(4, 3 * kListDay), "");
  EXPECT_EQ(kinds(4, 3 * kListDay + 1), "expiring ");
  EXPECT_EQ(kinds(100, 93 * kListDay), "");
  EXPECT_EQ(kinds(100, 93 * kListDay + 1), "expiring ");
}

}  // namespace
}  // namespace warren::server
