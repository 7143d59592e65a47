// The thresholds of the checks on a node's facts.

#include "node/control/verdict/node_checks.h"

#include <gtest/gtest.h>

#include "node/control/verdict/conditions.h"

namespace warren::server {
namespace {

using net::ListState;
constexpr std::time_t kListDay = 86'400;

std::string kinds_of_node(const NodeFacts& node) {
  std::string kinds;
  for (const auto& one : warnings_of_node(node))
    kinds += one.kind.substr(one.kind.rfind('_') + 1) + " ";
  return kinds;
}

std::string warning_kinds_of(const net::RevocationReport& report, std::time_t now = 0) {
  return kinds_of_node(
      {.now_ms = now * 1000, .revocation = std::make_shared<net::RevocationReport>(report)});
}

TEST(NodeChecksTest, ACertificateIsExpiringFromItsNoticeUntilItHasExpired) {
  const auto kinds = [](Millis now) {
    return kinds_of_node({.now_ms = now, .certificates = {{.wall_ms = 20, .warn_from_ms = 10}}});
  };
  EXPECT_EQ(kinds(9), "");
  EXPECT_EQ(kinds(10), "expiring ");
  EXPECT_EQ(kinds(20), "expiring ");
  EXPECT_EQ(kinds(21), "expired ");
}

TEST(NodeChecksTest, AHostWithRoomHasNoShortage) {
  EXPECT_EQ(kinds_of_node({.host = {.descriptors = 80, .descriptors_max = 100}}), "");
  EXPECT_EQ(kinds_of_node({.host = {.inodes = 100, .free_inodes = 10}}), "");
  EXPECT_EQ(kinds_of_node({.host = {.inodes = 100'000'000, .free_inodes = 100'000}}), "");
}

TEST(NodeChecksTest, ASettingThatAMemberDoesNotKnowIsNotCompared) {
  EXPECT_EQ(kinds_of_node({.settings = {{"new", "1"}, {"old", "2"}},
                           .settings_of_members = {{"b", {{"old", "2"}}}}}),
            "");
}

TEST(NodeChecksTest, EachStateOfAListHasItsWarning) {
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

TEST(NodeChecksTest, TheWarningCoversTheLastQuarterOfTheValidityAndAtMostAWeek) {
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
