// Removal from a deque of entries that finish in any order.
#include "base/drop_done.h"

#include <gtest/gtest.h>

#include <deque>

namespace warren {
namespace {

TEST(DropDoneTest, OneThatWaitsKeepsFewOthersInMemory) {
  std::deque<int> all;
  std::size_t done = 0, most = 0;
  for (int i = 1; i <= 10'000; ++i) {
    all.push_back(i);
    if (i == 3 || i == 5'000) continue;  // these two wait
    all.back() = 0;
    ++done;
    drop_done(all, done, [](int entry) { return entry == 0; });
    most = std::max(most, all.size());
  }
  EXPECT_EQ(all.front(), 3);
  EXPECT_EQ(std::count(all.begin(), all.end(), 5'000), 1);
  EXPECT_LT(most, 100U);
  EXPECT_EQ(done + 2, all.size());
  for (int& entry : all) done += entry != 0, entry = 0;
  drop_done(all, done, [](int entry) { return entry == 0; });
  EXPECT_TRUE(all.empty());
  EXPECT_EQ(done, 0U);
}

}  // namespace
}  // namespace warren
