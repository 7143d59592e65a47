// Records that span several entries are reassembled when applied, when read, and after a restart
// between the pieces.
#include "node/queues/queue/large_records.h"

#include <gtest/gtest.h>

#include "node/message/message.h"
#include "node/queues/queue/log_codec.h"

namespace warren::broker {
namespace {

class LargeRecordsTest : public ::testing::Test {
 protected:
  /// Entries 1, 2 and so on, as the group has them.
  void append(std::string record) {
    for (auto& entry : entries_of(std::move(record))) log.push_back(std::move(entry));
  }
  FetchEntry fetch() {
    return [this](raft::Index index) { return Result<raft::Slice>(log.at(index - 1)); };
  }
  std::vector<raft::Slice> log;
  const std::string large = std::string(raft::kMaxBodyBytes, 'x') + "end";
  const std::string small = "\1\6 small";
};

TEST_F(LargeRecordsTest, ASmallOneIsOneEntry) {
  append(small);
  ASSERT_EQ(log.size(), 1U);
  LargeRecords records;
  EXPECT_EQ((*records.take(1, log[0]))->bytes, small);
  EXPECT_TRUE(records.empty());
}

/// Of the block alone: another queue gets a copy, with a head of its own.
TEST_F(LargeRecordsTest, OneEntryTakesTheBlockAsItIs) {
  const BlockRef block = Block::copy_of("messages", kEntryFront);
  const auto first = entries_of("first ", block->bytes(), block),
             second = entries_of("second ", block->bytes(), block);
  EXPECT_EQ(first.front().bytes, "first messages");
  EXPECT_EQ(first.front().bytes.data() + 6, block->data());
  EXPECT_EQ(second.front().bytes, "second messages");
  EXPECT_NE(second.front().bytes.data() + 7, block->data());
  EXPECT_EQ(block->bytes(), "messages");
}

TEST_F(LargeRecordsTest, AnEntryKeepsNoBlockThatHoldsMuchElse) {
  const BlockRef block = Block::make(1000, kEntryFront);
  std::memcpy(block->append(8), "messages", 8);
  const auto entry = entries_of("first ", block->bytes(), block).front();
  EXPECT_EQ(entry.bytes, "first messages");
  EXPECT_NE(entry.bytes.data() + 6, block->data());
  const BlockRef full = Block::copy_of("messages", kEntryFront);
  const std::string_view part = full->bytes().substr(1);
  EXPECT_EQ(entries_of("first ", part, full).front().bytes, "first essages");
}

TEST_F(LargeRecordsTest, ALargeOneComesWholeWithItsLastEntry) {
  append(small);
  append(large);
  ASSERT_EQ(log.size(), 8U);
  for (const auto& entry : log) EXPECT_LE(entry.bytes.size(), kPieceBytes + 8);
  LargeRecords records;
  for (raft::Index index = 1; index < 8; ++index)
    EXPECT_EQ((*records.take(index, log[index - 1])).has_value(), index == 1);
  EXPECT_EQ(records.with_pieces({1}), (std::vector<raft::Index>{1, 2, 3, 4, 5, 6, 7}));
  LargeRecords restarted;
  ASSERT_TRUE(restarted.restore(records.encode(), fetch()));
  for (LargeRecords* each : {&records, &restarted}) {
    const auto whole = each->take(8, log[7]);
    ASSERT_TRUE(whole && *whole);
    EXPECT_TRUE((*whole)->bytes == large);
    EXPECT_EQ(each->with_pieces({8}), (std::vector<raft::Index>{2, 3, 4, 5, 6, 7, 8}));
    each->keep({});
    EXPECT_TRUE(each->empty());
  }
  EXPECT_TRUE(whole_record(8, log[7], fetch())->bytes == large);
  EXPECT_EQ(whole_record(1, log[0], fetch())->bytes, small);
}

TEST_F(LargeRecordsTest, ThePiecesOfALargeMessageAreNotCopiedOnTheLeader) {
  const BlockRef block = Block::copy_of(large);
  log = entries_of("head ", block->bytes(), block);
  ASSERT_EQ(log.size(), 7U);
  EXPECT_TRUE(whole_record(7, log[6], fetch())->bytes == "head " + large);
  const char* next = block->data();
  for (const raft::Slice& entry : log) {
    EXPECT_EQ(static_cast<const void*>(entry.tail.data()), next);
    next += entry.tail.size();
  }
}

TEST_F(LargeRecordsTest, AReplicaKeepsNeitherTheBodyNorThePiecesOfALargeMessage) {
  for (const std::size_t props_bytes : {2, 20'000}) {
    const std::string props(props_bytes, '\0');
    const NativeSection native{NativeFormat::mqtt, "behind the body"};
    BlockRef block = Block::make(record_bytes(1, 3, props.size(), large.size() + 100));
    RecordHeader header{};
    header.body_size = static_cast<std::uint32_t>(large.size());
    large.copy(append_record(*block, header, "x", "key", props, large.size()), large.size());
    append_native(*block, block->data(), native);
    const std::string head = codec::encode_enqueue(1, 1, 1);
    log = entries_of(head, block->bytes(), block);
    LargeRecords records;
    for (raft::Index index = 1; index < log.size(); ++index)
      EXPECT_FALSE(*records.take(index, log[index - 1]));
    const raft::Index last_index = log.size();
    const raft::Slice last = raft::Slice::of(std::string(log.back().bytes).append(log.back().tail));
    log.clear();
    EXPECT_FALSE(block->shared());
    const auto taken = records.take(last_index, last);
    ASSERT_TRUE(taken && *taken);
    const AbridgedRecord& record = **taken;
    EXPECT_LT(record.size(), props_bytes + 5'000);
    EXPECT_EQ(record.size() + record.omitted_bytes, head.size() + block->size());
    ASSERT_TRUE(MessageView::valid(record.bytes.substr(head.size())));
    const MessageView message(record.bytes.data() + head.size());
    EXPECT_EQ(message.body_size() + record.omitted_bytes, large.size());
    EXPECT_EQ(message.props(), props);
    EXPECT_EQ(message.native(), native);
  }
}

TEST_F(LargeRecordsTest, PiecesOfALeaderThatFellAreForgotten) {
  append(large);
  LargeRecords records;
  for (raft::Index index = 1; index < 4; ++index) ASSERT_TRUE(records.take(index, log[index - 1]));
  EXPECT_EQ((*records.take(4, raft::Slice::of(small)))->bytes, small);
  EXPECT_TRUE(records.empty());
}

TEST_F(LargeRecordsTest, ANewLeaderMayBeginWithTheRecordThatTheFormerDidNotFinish) {
  append(large);
  LargeRecords records;
  for (raft::Index index = 1; index <= 3; ++index) ASSERT_TRUE(records.take(index, log[index - 1]));
  // Entry 4 is the new leader's first, and has no command.
  for (raft::Index index = 5; index < 11; ++index) ASSERT_TRUE(records.take(index, log[index - 5]));
  const auto whole = records.take(11, log[6]);
  ASSERT_TRUE(whole && *whole);
  EXPECT_TRUE((*whole)->bytes == large);
  EXPECT_EQ(records.with_pieces({11}), (std::vector<raft::Index>{5, 6, 7, 8, 9, 10, 11}));
}

TEST_F(LargeRecordsTest, DamageIsSaid) {
  append(large);
  LargeRecords records;
  EXPECT_EQ(records.take(7, log.back()).error().code, Errc::corruption) << "its pieces never came";
  log[3] = raft::Slice::of(small);
  EXPECT_EQ(whole_record(7, log.back(), fetch()).error().code, Errc::corruption);
  EXPECT_FALSE(LargeRecords().restore("\1\3", fetch()));
  EXPECT_FALSE(LargeRecords().restore("\2", fetch()));
}

}  // namespace
}  // namespace warren::broker
