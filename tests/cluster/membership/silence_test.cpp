#include "cluster/membership/silence.h"

#include <gtest/gtest.h>

#include <utility>

namespace warren::membership {
namespace {

TEST(SilenceTest, EachReactionNeedsItsWaitOrTheEndOfTheProcess) {
  constexpr SilenceLimits kLimits{3'000, 15'000, 60'000};
  for (const auto& [reaction, wait] :
       {std::pair(Reaction::give_up_sessions, 3'000),
        std::pair(Reaction::release_deliveries, 15'000), std::pair(Reaction::publish_wills, 15'000),
        std::pair(Reaction::cancel_consumers, 60'000),
        std::pair(Reaction::delete_queues, 60'000)}) {
    EXPECT_FALSE(is_due(reaction, {wait - 1, false}, kLimits));
    EXPECT_TRUE(is_due(reaction, {wait, false}, kLimits));
    EXPECT_TRUE(is_due(reaction, {0, true}, kLimits));
  }
}

TEST(SilenceTest, OnlyTheGraceMayEndBeforeTheNodeCountsAsDown) {
  constexpr SilenceLimits kLimits{3'000, 500, 1'000};
  EXPECT_EQ(wait_before(Reaction::release_deliveries, kLimits), 500);
  EXPECT_EQ(wait_before(Reaction::publish_wills, kLimits), 3'000);
  EXPECT_EQ(wait_before(Reaction::cancel_consumers, kLimits), 3'000);
  EXPECT_EQ(wait_before(Reaction::delete_queues, kLimits), 3'000);
}

}  // namespace
}  // namespace warren::membership
