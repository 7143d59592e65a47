// What a queue remembers of messages that delayed exchanges sent to it.
#include "node/queues/queue/transfers.h"

#include <gtest/gtest.h>

#include "base/block.h"

namespace warren::broker::test {
namespace {

BlockRef message_from(const MessageSource& source) {
  BlockRef block = Block::make(record_bytes(0, 0, 2, 0) + sizeof source);
  append_record(*block, RecordHeader{}, "", "", std::string_view("\0\0", 2));
  append_source(*block, block->data(), source);
  return block;
}

void note(Transfers& transfers, std::uint64_t queue, std::uint64_t position) {
  transfers.note(MessageView(message_from({queue, position, 5})->data()));
}

bool knows(const Transfers& transfers, std::uint64_t queue, std::uint64_t position) {
  return transfers.contains(MessageView(message_from({queue, position, 5})->data()));
}

TEST(Transfers, ARecordWithItsSourceIsWhole) {
  const MessageSource source{1, 2, 3};
  const BlockRef block = message_from(source);
  EXPECT_TRUE(MessageView::valid(block->bytes()));
  EXPECT_FALSE(MessageView::valid(block->bytes().substr(0, block->size() - 1)));
  EXPECT_EQ(MessageView(block->data()).source(), source);
  EXPECT_EQ(MessageView(block->data()).record_size(), block->size());
}

TEST(Transfers, TheLastOnesOfEachQueueAreKnown) {
  Transfers transfers;
  note(transfers, 1, 1);
  for (std::uint64_t p = Transfers::kKept * 4; p > 1; --p) note(transfers, 2, p);
  EXPECT_TRUE(knows(transfers, 1, 1)) << "another queue's do not count";
  for (std::uint64_t p = 2; p < Transfers::kKept + 2; ++p) ASSERT_TRUE(knows(transfers, 2, p));
  EXPECT_FALSE(knows(transfers, 2, Transfers::kKept * 4)) << "memory is bounded";
}

TEST(Transfers, TheQueueThatSentLongAgoGoesFirst) {
  Transfers transfers;
  for (std::uint64_t queue = 1; queue <= Transfers::kQueues; ++queue) note(transfers, queue, 1);
  note(transfers, 1, 2);
  note(transfers, 1000, 1);
  EXPECT_TRUE(knows(transfers, 1, 1));
  EXPECT_FALSE(knows(transfers, 2, 1));
  EXPECT_TRUE(knows(transfers, 3, 1) && knows(transfers, 1000, 1));
}

TEST(Transfers, ARowIsReadAsItWasWritten) {
  Transfers transfers;
  for (std::uint64_t p = 1; p <= Transfers::kKept + 7; ++p) note(transfers, p % 3 + 1, p * 11);
  const std::string row = transfers.encode();
  Transfers restored;
  ASSERT_TRUE(restored.restore(row));
  EXPECT_EQ(restored.encode(), row);
  EXPECT_TRUE(knows(restored, 2, 11));
  for (std::size_t cut = 0; cut < row.size(); cut += 1000) {
    Transfers damaged;
    EXPECT_FALSE(damaged.restore(std::string_view(row).substr(0, cut))) << cut;
  }
}

}  // namespace
}  // namespace warren::broker::test
