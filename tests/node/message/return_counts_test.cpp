// Both counts of a returned message fit into the number that earlier releases store.
#include "node/message/return_counts.h"

#include <gtest/gtest.h>

namespace warren::broker {
namespace {

TEST(ReturnCountsTest, WithoutFailedDeliveriesTheNumberIsThePlainCount) {
  for (const std::uint32_t returns : {0U, 1U, 70'000U, 2'000'000'000U}) {
    EXPECT_EQ((ReturnCounts{returns, 0}.encode()), returns);
    EXPECT_EQ(ReturnCounts::decode(returns), (ReturnCounts{returns, 0}));
  }
}

TEST(ReturnCountsTest, NeitherCountOverflowsIntoTheOther) {
  EXPECT_EQ(ReturnCounts::decode(ReturnCounts{5, 3}.encode()), (ReturnCounts{5, 3}));
  EXPECT_EQ(ReturnCounts::decode(ReturnCounts{70'000, 1}.encode()), (ReturnCounts{65'535, 1}));
  EXPECT_EQ(ReturnCounts::decode(ReturnCounts{40'000, 40'000}.encode()),
            (ReturnCounts{40'000, 32'767}));
}

}  // namespace
}  // namespace warren::broker
