// Publishes that are confirmed when every copy of their queue has them.
#include "node/queues/logs/all_copies.h"

#include <gtest/gtest.h>

#include <memory>
#include <vector>

#include "node/message/message.h"

namespace warren::queue_logs {
namespace {

using broker::PublishBatch;
using broker::PublishBatchRef;

struct AllCopiesTest : testing::Test, broker::Publisher {
  void on_settled(PublishBatch& batch) override { settled.push_back(batch.first_seq); }

  /// The queue has answered it already.
  PublishBatchRef publish(broker::LogIndex index, bool wished) {
    PublishBatchRef batch(new PublishBatch(this));
    batch->first_seq = index;
    batch->expect();
    waiting.add(index, *batch, wished);
    batch->answered();
    return batch;
  }

  AllCopies waiting;
  std::vector<std::uint64_t> settled;
};

using Numbers = std::vector<std::uint64_t>;

TEST_F(AllCopiesTest, WhatTheSlowestCopyHasIsAnswered) {
  for (const broker::LogIndex index : {3, 3, 5}) publish(index, true);
  waiting.reached(2, true);
  EXPECT_EQ(settled, Numbers{});
  waiting.reached(4, true);
  EXPECT_EQ(settled, (Numbers{3, 3}));
  EXPECT_FALSE(waiting.empty());
  waiting.reached(5, true);
  EXPECT_EQ(settled, (Numbers{3, 3, 5}));
  EXPECT_TRUE(waiting.empty());
}

TEST_F(AllCopiesTest, APolicyThatEndsLetsGoOnlyWhatNoMessageWished) {
  publish(3, false);
  publish(4, true);
  waiting.reached(0, false);
  EXPECT_EQ(settled, Numbers{3});
  waiting.reached(4, false);
  EXPECT_EQ(settled, (Numbers{3, 4}));
}

TEST_F(AllCopiesTest, WithAnotherLeaderNobodyKnowsWhatBecameOfThem) {
  const auto batch = publish(3, true);
  waiting.end();
  EXPECT_EQ(settled, Numbers{3});
  EXPECT_TRUE(batch->lost);
  EXPECT_TRUE(waiting.empty());
}

/// A batch of messages with these flags.
PublishBatchRef batch_of(const std::vector<int>& flags, std::vector<broker::RecordRef>& records) {
  PublishBatchRef batch(new PublishBatch(nullptr));
  batch->block = Block::make(flags.size() * broker::record_bytes(0, 0, 2, 0));
  for (const int each : flags) {
    broker::RecordHeader header{};
    header.flags = static_cast<std::uint8_t>(each | broker::kPersistent);
    records.push_back({batch->count++, static_cast<std::uint32_t>(batch->block->size())});
    broker::append_record(*batch->block, header, "", "", std::string_view("\0\0", 2));
  }
  return batch;
}

TEST_F(AllCopiesTest, ASingleMessageOfABatchCanWishIt) {
  std::vector<broker::RecordRef> records;
  const auto batch = batch_of({0, broker::kAllCopies}, records);
  EXPECT_TRUE(AllCopies::wished(*batch, records));
  EXPECT_FALSE(AllCopies::wished(*batch, std::span(records).first(1)));
}

TEST_F(AllCopiesTest, DeadLettersAreToldFromOthers) {
  std::vector<broker::RecordRef> records;
  const auto batch = batch_of({broker::kDeadLettered, 0}, records);
  EXPECT_TRUE(AllCopies::are_dead(*batch, std::span(records).first(1)));
  EXPECT_FALSE(AllCopies::are_dead(*batch, records));
}

TEST_F(AllCopiesTest, WhatWaitsIsCounted) {
  std::vector<broker::RecordRef> records;
  const auto batch = batch_of({0, 0, 0}, records);
  batch->expect();
  waiting.add(3, *batch, true);
  EXPECT_EQ(waiting.bytes(), batch->block->size());
  waiting.reached(3, true);
  EXPECT_EQ(waiting.bytes(), 0U);
}

}  // namespace
}  // namespace warren::queue_logs
