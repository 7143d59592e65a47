#include "node/message/recent_bodies.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace warren::broker {
namespace {

RecentBodies::Records read_back(const std::string& head, const std::string& records) {
  return {Block::copy_of(head + records), static_cast<std::uint32_t>(head.size())};
}

TEST(RecentBodiesTest, SharesEqualRecordsBehindDifferentHeads) {
  RecentBodies recent;
  std::string records(100'000, 'r');
  const auto first = recent.share(read_back("head", records));
  const auto second = recent.share(read_back("another head", records));
  EXPECT_EQ(second.block, first.block);
  EXPECT_EQ(second.offset, 4U);
  records[50'000] = 'x';
  const auto other = recent.share(read_back("head", records));
  EXPECT_TRUE(other.block->bytes().substr(other.offset) == records);
}

TEST(RecentBodiesTest, KeepsOnlyABoundedNumberOfBlocksThatAreInUse) {
  RecentBodies recent;
  std::vector<RecentBodies::Records> used;
  used.push_back(recent.share(read_back("", "small")));
  EXPECT_EQ(recent.size(), 0U);
  for (std::size_t i = 0; i < RecentBodies::kMost + 10; ++i)
    used.push_back(recent.share(read_back("", std::string(RecentBodies::kLeastBytes + i, 'r'))));
  EXPECT_EQ(recent.size(), RecentBodies::kMost);
  used.erase(used.begin(), used.end() - 1);
  recent.sweep();
  EXPECT_EQ(recent.size(), 1U);
}

}  // namespace
}  // namespace warren::broker
