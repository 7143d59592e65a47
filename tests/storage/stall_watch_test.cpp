// The store says that it is behind before RocksDB delays a write, and until it has caught up.

#include "storage/disc/pacing/stall_watch.h"

#include <gtest/gtest.h>
#include <rocksdb/db.h>

#include <chrono>
#include <memory>
#include <string>
#include <thread>

#include "storage/disc/rocks_options.h"
#include "tests/storage/store_support.h"

namespace warren::storage {
namespace {

TEST(StallWatchTest, WarnsBeforeWritesAreDelayedAndUntilTheFlush) {
  const TempDir dir;
  const auto watch = std::make_shared<StallWatch>();
  DiscOptions disc;
  disc.log_write_buffer_bytes = 4 << 20;
  const auto shipped = column_families(disc, nullptr, nullptr, nullptr, nullptr)
                           .at(static_cast<std::size_t>(Keyspace::log))
                           .options;
  rocksdb::Options options;
  options.create_if_missing = true;
  options.write_buffer_size = shipped.write_buffer_size;
  options.max_write_buffer_number = shipped.max_write_buffer_number;
  options.listeners.push_back(watch);
  rocksdb::DB* opened = nullptr;
  ASSERT_TRUE(rocksdb::DB::Open(options, dir.path() + "/db", &opened).ok());
  const std::unique_ptr<rocksdb::DB> db(opened);
  ASSERT_TRUE(db->PauseBackgroundWork().ok());

  rocksdb::WriteOptions undelayed;
  undelayed.no_slowdown = undelayed.disableWAL = true;
  const std::string value(256 << 10, 'x');
  int written = 0;
  for (; !watch->is_behind(); ++written) {
    ASSERT_TRUE(db->Put(undelayed, std::to_string(written), value).ok()) << written;
    watch->note_written(*db, {db->DefaultColumnFamily()}, value.size());
  }
  EXPECT_GT(written, 64);  // four buffers are no reason for a warning
  EXPECT_TRUE(db->Put(undelayed, "next", value).ok());

  ASSERT_TRUE(db->ContinueBackgroundWork().ok());
  for (int i = 0; i < 60'000 && watch->is_behind(); ++i)
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  EXPECT_FALSE(watch->is_behind());
  watch->stop();
}

}  // namespace
}  // namespace warren::storage
