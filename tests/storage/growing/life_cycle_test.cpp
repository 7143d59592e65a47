// A long body is written once, into a table file that is reused if the body is consumed soon, and
// that RocksDB takes otherwise.

#include <rocksdb/sst_file_reader.h>
#include <sys/stat.h>

#include <atomic>
#include <filesystem>
#include <set>

#include "storage/api/log_cursor.h"
#include "storage/journal/group_write.h"
#include "tests/storage/growing/growing_support.h"

namespace warren::storage {
namespace {

namespace fs = std::filesystem;

class GrowingLifeCycleTest : public GrowingTest {
 protected:
  static ino_t inode_of(const std::string& path) {
    struct stat info {};
    EXPECT_EQ(::stat(path.c_str(), &info), 0) << path;
    return info.st_ino;
  }
  std::uint64_t bytes_in(const std::string& extension) const {
    std::uint64_t bytes = 0;
    for (const auto& [file, size] : file_sizes(path_))
      bytes += file.extension() == extension ? size : 0;
    return bytes;
  }
  void expect_whole_in_a_run() {
    const auto cursor = store_->log_cursor(published_);
    for (std::uint64_t index = consumed_ + 1; index <= published_; ++index) {
      const SplitBytes value = cursor->read(log_key(kQueue, index)).value();
      EXPECT_TRUE(value.head + std::string(value.rest) == body(index)) << index;
    }
  }
  std::ptrdiff_t spares() const {
    return std::ranges::count_if(file_sizes(path_), [](const auto& file) {
      return file.first.filename().string().starts_with("spare-bodies-");
    });
  }
  void run_handover_thread() {
    options_.reclaim_interval = std::chrono::hours(1);
    options_.idle_interval = std::chrono::milliseconds(5);
    reopen(path_);
  }
};

TEST_F(GrowingLifeCycleTest, RocksDbTakesTheVeryFileIntoWhichABodyWasWritten) {
  publish(3);
  EXPECT_TRUE(files_with(2, ".log").empty());
  ASSERT_EQ(files_with(2, ".open").size(), 1U);
  const ino_t inode = inode_of(files_with(2, ".open")[0]);
  ASSERT_TRUE(disc(*store_).flush_all());
  EXPECT_TRUE(files(path_, ".open").empty());
  ASSERT_EQ(files_with(2, ".sst").size(), 1U);
  EXPECT_EQ(inode_of(files_with(2, ".sst")[0]), inode);
  rocksdb::SstFileReader table{rocksdb::Options()};
  ASSERT_TRUE(table.Open(files_with(2, ".sst")[0]).ok());
  EXPECT_TRUE(table.VerifyChecksum().ok());
  EXPECT_EQ(table.GetTableProperties()->num_entries, 3U);
}

TEST_F(GrowingLifeCycleTest, BodiesAreReadInEveryStateOfTheirTablesAndAfterACrash) {
  for (int round = 0; round < 2; ++round) {
    publish(6 * kPerTable + 2);
    disc(*store_).reclaim();
    EXPECT_EQ(files(path_, ".open").size(), TableHandover::kWaitingTables + 1);
    EXPECT_TRUE(all_are_whole());
    expect_whole_in_a_run();
    reopen(crash_copy(path_));
    EXPECT_TRUE(all_are_whole());
    EXPECT_EQ(rows(*store_, Keyspace::log).size(), published_);
  }
}

TEST_F(GrowingLifeCycleTest, ARunCrossesBetweenLoggedAndGrownBodies) {
  options_.growing_write_bytes = 2 * kBodyBytes;
  reopen(path_);
  for (int round = 0; round < 10; ++round) {
    publish(1);
    WriteBatch two = one_entry(kQueue, published_ + 1, body(published_ + 1));
    two.append(one_entry(kQueue, published_ + 2, body(published_ + 2)));
    published_ += 2;
    ASSERT_TRUE(store_->write(two, Durability::synced));
  }
  EXPECT_TRUE(files_with(1, ".open").empty() && !files_with(2, ".open").empty());
  expect_whole_in_a_run();
  ASSERT_TRUE(disc(*store_).flush_all());
  expect_whole_in_a_run();
  // A file with bodies of both kinds would overlap every later file of logged bodies.
  ASSERT_TRUE(disc(*store_).compact_log());
  reopen(path_);
  EXPECT_NE(files_with(published_ - 2, ".sst"), files_with(2, ".sst"));
  expect_whole_in_a_run();
}

TEST_F(GrowingLifeCycleTest, ConsumedBodiesNeverReachRocksDbAndTheirFilesAreReused) {
  std::set<ino_t> inodes;
  for (int table = 0; table < 10; ++table) {
    publish(kPerTable);
    consume(published_ - 3);
    disc(*store_).reclaim();
    for (const std::string& file : files(path_, ".open")) inodes.insert(inode_of(file));
    EXPECT_TRUE(all_are_whole());
  }
  EXPECT_EQ(inodes.size(), 2U);
  EXPECT_EQ(spares(), 1);
  EXPECT_EQ(store_->stats().log_bytes_flushed, 0U);
  reopen(crash_copy(path_));
  EXPECT_TRUE(all_are_whole());
  EXPECT_EQ(spares(), 0);
}

TEST_F(GrowingLifeCycleTest, AReusedFileGoesToRocksDbWithoutItsEarlierBodies) {
  publish(kPerTable);
  consume(published_);
  disc(*store_).reclaim();
  publish(2);
  ASSERT_TRUE(disc(*store_).flush_all());
  EXPECT_TRUE(all_are_whole());
  EXPECT_LT(bytes_in(".sst"), 3 * kBodyBytes);
}

TEST_F(GrowingLifeCycleTest, ATableOfManyTimesTheUsualSizeNeitherWaitsNorBecomesASpare) {
  const std::string large = incompressible(6U << 20);
  ASSERT_TRUE(store_->write(one_entry(kQueue + 1, 1, large), Durability::synced));
  disc(*store_).reclaim();
  EXPECT_TRUE(files(path_, ".open").empty());
  ASSERT_TRUE(store_->write(one_entry(kQueue + 2, 1, large), Durability::synced));
  store_->retire(kQueue + 2);
  disc(*store_).reclaim();
  EXPECT_TRUE(files(path_, ".open").empty());
  EXPECT_EQ(spares(), 0);
  EXPECT_TRUE(read(*store_, Keyspace::log, log_key(kQueue + 1, 1)) == large);
}

TEST_F(GrowingLifeCycleTest, NoTableIsDroppedBeforeTheFloorsAreKnown) {
  publish(kPerTable);
  store_ = open(crash_copy(path_)).value();
  store_->set_floor(kQueue, {published_, nullptr});
  ASSERT_TRUE(disc(*store_).flush_all());
  EXPECT_TRUE(all_are_whole());
}

TEST_F(GrowingLifeCycleTest, ADrainedTableIsDeletedAndAnOldMessagePinsOnlyItself) {
  publish(3 * kPerTable);
  ASSERT_TRUE(disc(*store_).flush_all());
  consume(published_ - 1);
  EXPECT_TRUE(eventually([this] {
    disc(*store_).reclaim();
    return bytes_in(".sst") < 2 * kBodyBytes;
  }));
  EXPECT_TRUE(all_are_whole());
}

TEST_F(GrowingLifeCycleTest, ABacklogIsRewrittenOnlyIfItCompresses) {
  publish(kPerTable);
  ASSERT_TRUE(disc(*store_).flush_all());
  EXPECT_EQ(disc(*store_).reclaim(), 0U);
  const std::string text(10 * kBodyBytes, 't');
  ASSERT_TRUE(store_->write(one_entry(kQueue + 1, 1, text), Durability::synced));
  ASSERT_TRUE(disc(*store_).flush_all());
  EXPECT_EQ(disc(*store_).reclaim(), 1U);
  EXPECT_EQ(disc(*store_).reclaim(), 0U);
  reopen(path_);
  EXPECT_LT(bytes_in(".sst"), (kPerTable + 1) * kBodyBytes);
  EXPECT_TRUE(read(*store_, Keyspace::log, log_key(kQueue + 1, 1)) == text);
}

/// The earlier release reads only the write-ahead log and RocksDB's tables.
TEST_F(GrowingLifeCycleTest, WithoutTheFlagNoEntryDependsOnAGrowingTable) {
  store_ = open(path_).value();
  publish(3);
  const std::string large = incompressible(BatchEncoder::kLargeBodyBytes);
  ASSERT_TRUE(store_->write(one_entry(kQueue + 1, 1, large), Durability::synced));
  EXPECT_FALSE(store_->prefers_one_write(large.size()));
  EXPECT_TRUE(files(path_, ".open").empty());
  EXPECT_GT(bytes_in(".sst"), large.size());
  reopen(crash_copy(path_));
  EXPECT_TRUE(all_are_whole());
  EXPECT_TRUE(read(*store_, Keyspace::log, log_key(kQueue + 1, 1)) == large);
}

TEST_F(GrowingLifeCycleTest, AFileThatRocksDbTookJustBeforeACrashIsLeftAlone) {
  publish(3);
  const std::string mark = fs::path(files(path_, ".mark").at(0)).filename();
  const std::string table = fs::path(files(path_, ".open").at(0)).filename();
  ASSERT_TRUE(disc(*store_).flush_all());
  store_.reset();
  const std::string taken = files_with(1, ".sst").at(0);
  const std::string before = content(taken);
  fs::rename(files(path_, ".mark").at(0), path_ + "/" + mark);
  fs::create_hard_link(taken, path_ + "/" + table);
  consumed_ = 3;
  reopen(path_);
  ASSERT_TRUE(disc(*store_).flush_all());
  publish(2);
  EXPECT_TRUE(content(taken) == before);
  EXPECT_TRUE(all_are_whole());
}

TEST_F(GrowingLifeCycleTest, TheRowsWithThePlacesOfBodiesGoWithTheirTables) {
  const auto place_rows = [this] {
    return std::ranges::count_if(files(path_, ".sst"), [](const std::string& file) {
      return content(file).find(place_key(kFirstGrown)) != std::string::npos;
    });
  };
  publish(1);
  ASSERT_TRUE(disc(*store_).flush_all());
  EXPECT_EQ(place_rows(), 1);
  for (int flush = 0; flush < 4; ++flush) {
    publish(1);
    ASSERT_TRUE(disc(*store_).flush_all());
  }
  EXPECT_TRUE(eventually([&] { return place_rows() == 0; }));
  EXPECT_TRUE(all_are_whole());
}

TEST_F(GrowingLifeCycleTest, AStoreAtRestKeepsNeitherAGrowingTableNorASpare) {
  run_handover_thread();
  publish(3 * kPerTable + 2);
  consume(2 * kPerTable);
  EXPECT_TRUE(eventually([this] { return files(path_, ".open").empty() && spares() == 0; }));
  EXPECT_TRUE(all_are_whole());
}

TEST_F(GrowingLifeCycleTest, AReaderNeverTakesTheReuseOfAFileForDamage) {
  std::atomic<std::uint64_t> newest{0};
  std::atomic<bool> is_done{false};
  std::thread reader([&] {
    for (std::uint64_t n = 0; !is_done; ++n) {
      const std::uint64_t index = newest - std::min<std::uint64_t>(newest, n % (3 * kPerTable));
      const auto row = store_->get(Keyspace::log, log_key(kQueue, index));
      ASSERT_TRUE(row && (!*row || **row == body(index))) << index;
    }
  });
  std::set<ino_t> inodes;
  for (int n = 0; n < 600; ++n) {
    publish(1);
    consume(published_ - 1);
    newest = published_;
    disc(*store_).reclaim();
    if (published_ % kPerTable == 1) inodes.insert(inode_of(files(path_, ".open").at(0)));
  }
  is_done = true;
  reader.join();
  EXPECT_EQ(inodes.size(), 2U);
  EXPECT_TRUE(scrub_of(*store_)->lost().empty());
  EXPECT_TRUE(all_are_whole());
}

TEST_F(GrowingLifeCycleTest, TheBatchesOfOneSyncShareOneWriteOfTheTable) {
  GroupWrite group;
  while (++published_ <= 8) group.add(one_entry(kQueue, published_, body(published_)));
  --published_;
  const std::uint64_t before = store_->synced_batches();
  ASSERT_TRUE(group.write_to(*store_, Durability::synced));
  EXPECT_EQ(store_->synced_batches(), before + 1);
  EXPECT_TRUE(all_are_whole());
}

}  // namespace
}  // namespace warren::storage
