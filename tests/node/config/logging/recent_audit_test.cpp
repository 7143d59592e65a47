#include "node/config/logging/recent_audit.h"

#include <gtest/gtest.h>

namespace warren::config {
namespace {

TEST(RecentAuditTest, ABusyClientDisplacesOnlyItsOwnEvents) {
  RecentAudit recent;
  recent.add(1, "delete_queue user=alice address=10.0.0.1 via=http name=orders");
  for (int n = 0; n < 5'000; ++n) recent.add(2 + n, "delete_queue user=app via=amqp name=reply");
  const auto events = recent.events();
  ASSERT_EQ(events.size(), RecentAudit::kLinesMax);
  EXPECT_EQ(events.front()->wall_ms, 1);
  EXPECT_EQ(events.back()->wall_ms, 5'001);
}

TEST(RecentAuditTest, LongLinesOfManyUsersStayWithinTheBoundAndTheOldestGo) {
  RecentAudit recent;
  for (int n = 0; n < 1'000; ++n)
    recent.add(
        n, "set_policy user=" + std::to_string(n) + " via=http name=" + std::string(4'096, 'x'));
  const auto events = recent.events();
  EXPECT_LE(events.size() * 4'096, RecentAudit::kBytesMax);
  EXPECT_EQ(events.front()->wall_ms, 1'000 - std::ssize(events));
}

}  // namespace
}  // namespace warren::config
