// All write buffers together stay within one limit, which may change while the store is open.

#include "storage/disc/pacing/buffer_limit.h"

#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <string>
#include <thread>

#include "tests/storage/disc_support.h"

namespace warren::storage {
namespace {

using BufferLimitTest = DiscTest;

TEST_F(BufferLimitTest, TheStoreReportsWhatItsBuffersHoldAndNotTheirBlocks) {
  const auto store = must_open(dir_.path() + "/store");
  store->floors_loaded();
  ASSERT_TRUE(store->write(one_entry(1, 1, std::string(300'000, 'x')), Durability::buffered));
  EXPECT_GE(memory_of(*store), 300'000U);
  EXPECT_LT(memory_of(*store), 600'000U);
  ASSERT_TRUE(disc(*store).flush_all());
  EXPECT_LT(memory_of(*store), 100'000U);
}

TEST_F(BufferLimitTest, BuffersThatAreNotFullAreFlushedAtTheLimit) {
  const auto store = must_open(dir_.path() + "/store");
  store->floors_loaded();
  const std::string body(100'000, 'x');
  std::uint64_t index = 0;
  while (index < 40) ASSERT_TRUE(store->write(one_entry(1, ++index, body), Durability::buffered));
  EXPECT_FALSE(store->is_behind());

  limit_memory(*store, {.write_buffers = 2 << 20, .cache = 1 << 20});
  EXPECT_TRUE(store->is_behind());
  ASSERT_TRUE(store->write(one_entry(1, ++index, body), Durability::buffered));
  for (int i = 0; i < 60'000 && store->stats().log_bytes_flushed == 0; ++i)
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  EXPECT_GE(store->stats().log_bytes_flushed, 4'000'000U);
  EXPECT_EQ(**store->get(Keyspace::log, log_key(1, 1)), body);
}

TEST_F(BufferLimitTest, TheWriterWaitsForALaggingFlushButNotForEver) {
  BufferLimit limit;
  rocksdb::Options options;
  options.create_if_missing = true;
  options.write_buffer_manager = limit.counter();
  rocksdb::DB* opened = nullptr;
  ASSERT_TRUE(rocksdb::DB::Open(options, dir_.path() + "/db", &opened).ok());
  const std::unique_ptr<rocksdb::DB> db(opened);
  ASSERT_TRUE(db->PauseBackgroundWork().ok());
  const std::string value(4 << 20, 'x');
  limit.note_written(value.size(), 1);
  ASSERT_TRUE(db->Put({}, "key", value).ok());

  int looks = 0;
  const auto hurry = [&looks] { return ++looks > 0; };
  limit.set(8 << 20, 1 << 20);
  limit.make_room(*db, {db->DefaultColumnFamily()}, hurry);
  EXPECT_EQ(looks, 0) << "below the limit, a flush is only started";
  limit.set(2 << 20, 1 << 20);
  limit.make_room(*db, {db->DefaultColumnFamily()}, hurry);
  EXPECT_GT(looks, 1);
  EXPECT_TRUE(db->ContinueBackgroundWork().ok());
}

}  // namespace
}  // namespace warren::storage
