// The accounts of the memory budget, and the blocks that count in them.
#include <gtest/gtest.h>

#include <string>

#include "base/memory/node_memory.h"
#include "base/output_buffer.h"

namespace warren {
namespace {

constexpr std::uint64_t kOneMiB = 1 << 20;

TEST(NodeMemoryTest, AWatermarkThatBlocksAllPublishersLeavesABudget) {
  EXPECT_EQ(memory_budget(1024 * kOneMiB, 400 * kOneMiB), 400 * kOneMiB);
  EXPECT_EQ(memory_budget(1000 * kOneMiB, 0), 400 * kOneMiB);
  EXPECT_EQ(memory_budget(1024 * kOneMiB, 900 * kOneMiB), 512 * kOneMiB);
}

TEST(NodeMemoryTest, SharesShrinkAsTheProcessNearsItsWatermark) {
  NodeMemory memory;
  memory.set_limits(1000 * kOneMiB, 400 * kOneMiB);
  const MemoryAccount& deliveries = memory.account(MemoryUse::deliveries);
  const std::uint64_t full = deliveries.share();
  memory.set_measured(320 * kOneMiB);
  EXPECT_EQ(deliveries.share(), 20 * kOneMiB);
  memory.set_measured(900 * kOneMiB);
  EXPECT_EQ(deliveries.share(), full / 8);
  memory.set_measured(100 * kOneMiB);
  EXPECT_EQ(deliveries.share(), full);
}

TEST(OutputMemoryTest, ABodyForManyConnectionsCountsOnceUntilTheLastHasSentIt) {
  const auto account = std::make_shared<MemoryAccount>();
  const BlockRef body = Block::copy_of(std::string(4 * kOneMiB, 'b'));
  OutputBuffer first, second, in_thread;
  for (OutputBuffer* output : {&first, &second}) {
    output->count_in(account);
    output->append_shared(body, body->bytes());
  }
  EXPECT_EQ(account->used(), 4 * kOneMiB);
  EXPECT_EQ(account->used_by_large_items(), 4 * kOneMiB);
  first.consume(first.size());
  second.move_to(in_thread, kOneMiB);
  second.clear();
  EXPECT_EQ(account->used(), 4 * kOneMiB);
  in_thread.clear();
  EXPECT_EQ(account->used(), 0U);
}

TEST(OutputMemoryTest, ASmallPartDoesNotKeepItsBlockWhileMemoryIsShort) {
  const auto account = std::make_shared<MemoryAccount>();
  account->set_share(0);
  const BlockRef batch = Block::copy_of(std::string(kOneMiB, 'b'));
  OutputBuffer output;
  output.count_in(account);
  output.append_shared(batch, batch->bytes().substr(0, 3000));
  EXPECT_EQ(output.size(), 3000U);
  EXPECT_FALSE(batch->shared());
  EXPECT_LE(account->used(), 4096U);
}

}  // namespace
}  // namespace warren
