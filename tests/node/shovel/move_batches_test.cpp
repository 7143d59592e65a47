// The batches of a shovel that moves messages by atomic commits.

#include "node/shovel/move_batches.h"

#include <gtest/gtest.h>

#include <string>

namespace warren::shovel {
namespace {

MoveBatches batches_of(std::uint64_t count) {
  MoveBatches batches;
  for (std::uint64_t tag = 1; tag <= count; ++tag) {
    const std::string body = std::to_string(tag);
    batches.add({tag, "exchange", "key", "properties", body, {}}, 0);
  }
  return batches;
}

TEST(MoveBatches, OnlyOneCommitIsUnderWayAndTheNextTakesTheRest) {
  MoveBatches batches = batches_of(5);
  EXPECT_EQ(batches.begin(3, 0), 3U);
  EXPECT_EQ(batches.begin(3, 0), 0U);
  EXPECT_EQ(batches.on_moved(0), 3U);
  EXPECT_EQ(batches.begin(3, 0), 2U);
  EXPECT_EQ(batches.at(0).tag, 4U);
  EXPECT_EQ(batches.at(1).body, "5");
}

TEST(MoveBatches, ARefusedBatchIsHalvedAndASingleMessageWaitsForASecond) {
  MoveBatches batches = batches_of(4);
  for (const std::size_t size : {4, 2, 1}) {
    EXPECT_EQ(batches.begin(9, 0), size);
    EXPECT_EQ(batches.on_refused(0), size == 1);
  }
  EXPECT_EQ(batches.begin(9, 999), 0U);
  EXPECT_EQ(batches.begin(9, 1'000), 1U);
  EXPECT_EQ(batches.at(0).tag, 1U);
  batches.on_moved(1'000);
  EXPECT_EQ(batches.begin(9, 1'000), 2U);
}

TEST(MoveBatches, LargeMessagesFillItUntilTheyAreMoved) {
  MoveBatches batches;
  const std::string body(1 << 20, 'x');
  batches.add({1, "", "", "", body, {}}, 0);
  EXPECT_TRUE(batches.is_full());
  batches.begin(1, 0);
  batches.on_moved(0);
  EXPECT_FALSE(batches.is_full());
}

}  // namespace
}  // namespace warren::shovel
