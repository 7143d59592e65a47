#include "node/broker/quotas/user_counts.h"

#include <gtest/gtest.h>

namespace warren::broker {
namespace {

TEST(UserCounts, AConnectionThatEndsGivesItsChannelsBackOnce) {
  UserCounts counts;
  for (const std::uint64_t client : {1U, 2U, 3U}) {
    counts.add_connection(client, client == 3 ? "bob" : "ann");
    counts.add_channel(client);
    counts.add_channel(client);
  }
  counts.remove_channel(2);
  EXPECT_EQ(counts.of("ann").connections, 2U);
  EXPECT_EQ(counts.of("ann").channels, 3U);

  counts.remove_connection(1);
  counts.remove_channel(1);
  counts.remove_connection(1);
  EXPECT_EQ(counts.of("ann").connections, 1U);
  EXPECT_EQ(counts.of("ann").channels, 1U);

  counts.remove_connection(2);
  EXPECT_EQ(counts.of("ann").connections, 0U);
  EXPECT_EQ(counts.of("bob").channels, 2U);
}

}  // namespace
}  // namespace warren::broker
