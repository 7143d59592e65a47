// An entry reaches its queue in the block into which the store has read it.
#include "cluster/replica/reads/split_entries.h"

#include <gtest/gtest.h>

#include <array>

#include "cluster/raft/codec.h"

namespace warren::replica {
namespace {

class SplitEntriesTest : public ::testing::Test, public storage::LogCursor {
 protected:
  Result<SplitBytes> read(std::string_view /*key*/) override { return row_; }

  /// The body of an entry whose row ends with the first or the second half of the block.
  raft::Slice body_of(const std::string& head, std::size_t half) {
    row_ = {raft::encode_entry_head({1, 1, raft::EntryKind::data, {}}) + head, block_,
            block_->bytes().substr(half * 500, 500)};
    return read_split_entry(*this, 1, 1, 0).value().body;
  }

  const BlockRef block_ = Block::copy_of(std::string(500, 'a') + std::string(500, 'b'));
  SplitBytes row_;
};

TEST_F(SplitEntriesTest, ARunThatFillsItsBlockIsNotCopied) {
  raft::Slice first = body_of("head", 0), second = body_of("", 1);
  leave_sparse_blocks(std::array{&first, &second});
  EXPECT_EQ(split_bytes_of(first).head, "head");
  EXPECT_EQ(split_bytes_of(first).block.get(), block_.get());
  EXPECT_EQ(split_bytes_of(second).block.get(), block_.get());
  EXPECT_EQ(split_bytes_of(second).offset(), 500U);
}

TEST_F(SplitEntriesTest, AnEntryDoesNotKeepTheBytesOfOtherQueues) {
  raft::Slice body = body_of("head", 1);
  leave_sparse_blocks(std::array{&body});
  row_ = {};
  EXPECT_FALSE(block_->shared());
  EXPECT_EQ(split_bytes_of(body).rest, "head" + std::string(500, 'b'));
}

TEST_F(SplitEntriesTest, AnAbsentRowIsDamage) {
  EXPECT_EQ(read_split_entry(*this, 1, 1, 0).error().code, Errc::corruption);
}

}  // namespace
}  // namespace warren::replica
