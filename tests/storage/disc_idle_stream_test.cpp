// The table files of a stream are rewritten only for dead rows of their own.

#include "tests/storage/disc_support.h"

namespace warren::storage {
namespace {

/// Every file is old enough for a purge.
class DiscIdleStreamTest : public DiscLayoutTest {
 protected:
  static constexpr GroupUid kStream = 5;

  void SetUp() override {
    store_.reset();
    DiscOptions options;
    options.path = dir_.store();
    options.reclaim_interval = options.purge_age = {};
    store_ = *open_disc_store(options, log_);
    use_layout(*store_);
    store_->floors_loaded();
  }
  /// The odd entries are chunks, and the even ones are stored offsets.
  void append(GroupUid uid, std::uint64_t entries, std::size_t chunk_bytes) {
    WriteBatch batch;
    for (std::uint64_t index = 1; index <= entries; ++index)
      batch.append(one_entry(uid, index, std::string(index % 2 == 1 ? chunk_bytes : 20, 'v')));
    ASSERT_TRUE(store_->write(batch, Durability::synced));
  }
  void keep_chunks(std::uint64_t first, std::uint64_t checkpoint) {
    IndexSet chunks;
    for (std::uint64_t index = first; index <= checkpoint; index += 2) chunks.add(index);
    store_->set_floor(kStream, {checkpoint, nullptr, std::make_shared<const IndexSet>(chunks)});
  }
  std::size_t count(GroupUid uid) {
    return rows(*store_, Keyspace::log, log_key(uid, 0), log_key(uid + 1, 0)).size();
  }

  std::unique_ptr<Store> store_;
};

TEST_P(DiscIdleStreamTest, OldFilesAreRewrittenOnlyWhenRetentionHasRemovedSomething) {
  append(kStream, 200, 4'000);
  keep_chunks(1, 180);
  ASSERT_TRUE(disc(*store_).flush_all());
  ASSERT_TRUE(disc(*store_).compact_log());  // It waits for RocksDB's threads.
  EXPECT_EQ(count(kStream), 110U);
  EXPECT_EQ(disc(*store_).reclaim(), 0U);
  keep_chunks(3, 180);
  EXPECT_EQ(disc(*store_).reclaim(), GetParam() == BodyLayout::body_tables ? 2U : 1U);
  EXPECT_EQ(count(kStream), 109U);
  EXPECT_EQ(disc(*store_).reclaim(), 0U);
}

TEST_P(DiscIdleStreamTest, RocksDbRewritesNoMessagesForTheirAge) {
  append(kStream, 1, 4'000);
  std::string options;
  for (const auto& [file, size] : file_sizes(dir_.store()))
    if (file.filename().string().starts_with("OPTIONS-")) options = content(file);
  const std::size_t family = options.find(
      GetParam() == BodyLayout::body_tables ? "[CFOptions \"bodies\"]" : "[CFOptions \"log\"]");
  ASSERT_NE(family, std::string::npos);
  options = options.substr(family, options.find("[TableOptions", family) - family);
  EXPECT_NE(options.find(" periodic_compaction_seconds=0\n"), std::string::npos);
  EXPECT_NE(options.find(" ttl=0\n"), std::string::npos);
}

TEST_P(DiscIdleStreamTest, TheQueuesOnBothSidesAreReclaimedWithoutTheStreamsFiles) {
  append(kStream, 20'000, 1'000);
  ASSERT_TRUE(disc(*store_).flush_log());
  const auto streams_files = files(dir_.store(), ".sst");
  for (const GroupUid queue : {kStream - 1, kStream + 1}) append(queue, 100, 1'000);
  ASSERT_TRUE(disc(*store_).flush_log());
  for (const GroupUid queue : {kStream - 1, kStream + 1}) store_->set_floor(queue, {99, nullptr});
  EXPECT_EQ(disc(*store_).reclaim(), 1U);
  SetUp();  // Replaced files are deleted in the background until the store closes.
  EXPECT_EQ(count(kStream - 1) + count(kStream + 1), 2U);
  EXPECT_TRUE(std::ranges::includes(files(dir_.store(), ".sst"), streams_files));
}

INSTANTIATE_TEST_SUITE_P(Layouts, DiscIdleStreamTest,
                         testing::Values(BodyLayout::log_tables, BodyLayout::body_tables),
                         DiscLayoutTest::name_of);

}  // namespace
}  // namespace warren::storage
