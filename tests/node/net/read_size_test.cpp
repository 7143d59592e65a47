#include "node/net/read_size.h"

#include <gtest/gtest.h>

using namespace warren::server;
using namespace std::chrono_literals;

TEST(ReadSize, GrowsWhileTheMessagesAreCheap) {
  ReadSize size;
  const std::size_t first = size.get(256 << 10);
  size.adapt(50us, 256 << 10);
  EXPECT_EQ(size.get(256 << 10), 2 * first);
  for (int i = 0; i < 10; ++i) size.adapt(50us, 256 << 10);
  EXPECT_EQ(size.get(256 << 10), 256u << 10);
}

TEST(ReadSize, ShrinksWhenOthersWaitTooLong) {
  ReadSize size;
  const std::size_t first = size.get(256 << 10);
  size.adapt(1ms, 256 << 10);
  EXPECT_EQ(size.get(256 << 10), first / 2);
  for (int i = 0; i < 40; ++i) size.adapt(1ms, 256 << 10);
  EXPECT_GT(size.get(256 << 10), 0u);
}

TEST(ReadSize, NeverPassesTheSetting) {
  ReadSize size;
  EXPECT_EQ(size.get(4096), 4096u);
  size.adapt(50us, 4096);
  EXPECT_EQ(size.get(4096), 4096u);
  size.adapt(1ms, 4096);
  EXPECT_EQ(size.get(4096), 4096u);
}
