#include "storage/disc/wal_preallocator.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <thread>

#include "storage/disc/wal_scan.h"
#include "tests/storage/disc_support.h"

namespace warren::storage {
namespace {

class WalPreallocatorTest : public DiscTest {
 protected:
  WalPreallocatorTest() { fd_ = ::open(path_.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0640); }
  ~WalPreallocatorTest() override { ::close(fd_); }

  const std::string path_ = dir_.path() + "/000001.log";
  int fd_;
};

TEST_F(WalPreallocatorTest, ZerosNeverGoOverWhatIsAppended) {
  WalPreallocator ahead(path_, 0);
  std::atomic<bool> done{false};
  std::thread other([&] {
    while (!done) ahead.prepare(1 << 10);
  });
  std::string all;
  for (int i = 1; all.size() < (6u << 20); ++i) {
    const std::string piece(static_cast<std::size_t>(i % 37) * 1'001 + 1,
                            static_cast<char>('a' + i % 26));
    ahead.append(piece.size());
    ASSERT_EQ(::write(fd_, piece.data(), piece.size()), static_cast<ssize_t>(piece.size()));
    all += piece;
  }
  done = true;
  other.join();
  const std::string file = content(path_);
  ASSERT_GE(file.size(), all.size());
  EXPECT_EQ(file.compare(0, all.size(), all), 0);
  EXPECT_EQ(file.find_first_not_of('\0', all.size()), std::string::npos);
}

TEST_F(WalPreallocatorTest, AnIdleFileGetsZerosOnceAndNoneBehindItsEnd) {
  WalPreallocator ahead(path_, 0);
  ahead.prepare(0);
  const auto prepared = std::filesystem::file_size(path_);
  EXPECT_GT(prepared, 0U);
  ahead.prepare(0);
  EXPECT_EQ(std::filesystem::file_size(path_), prepared);
  ahead.append(prepared);
  ahead.end();
  ahead.prepare(0);
  EXPECT_EQ(std::filesystem::file_size(path_), prepared);
}

TEST_F(WalPreallocatorTest, ZerosBehindTheLastBatchAreNoDamage) {
  auto store = must_open(dir_.store());
  ASSERT_TRUE(store->write(one_put(Keyspace::meta, "key", "value"), Durability::synced));
  const std::string copy = crash_copy(dir_.store());
  const std::string log = last_wal(copy);
  replace(log, content(log) + std::string(100'000, '\0'));
  const auto opened = must_open(copy);
  ASSERT_NE(opened, nullptr);
  EXPECT_EQ(*opened->get(Keyspace::meta, "key"), "value");
  EXPECT_FALSE(log_.has("torn tail"));
}

/// After a power failure, any subset of the unsynced pages may be on the disc.
TEST_F(WalPreallocatorTest, HolesInWhatWasNotSyncedAreNoDamage) {
  constexpr std::size_t kPage = 4096, kBlock = 32768;
  for (std::size_t size = 100; size < 400; size += 7) {
    const std::string directory = dir_.path() + "/holes" + std::to_string(size);
    auto store = must_open(directory);
    ASSERT_TRUE(store->write(one_put(Keyspace::meta, "first", "kept"), Durability::synced));
    for (std::size_t i = 0; i < 2 * kBlock / size; ++i)
      ASSERT_TRUE(store->write(one_put(Keyspace::meta, "later", std::string(size, 'v')),
                               Durability::buffered));
    const std::string copy = crash_copy(directory);
    const std::string log = last_wal(copy);
    std::string bytes = content(log);
    for (const std::size_t lost : {kPage, kBlock}) bytes.replace(lost, kPage, kPage, '\0');
    replace(log, bytes);
    const auto opened = must_open(copy);
    ASSERT_NE(opened, nullptr) << size;
    EXPECT_EQ(*opened->get(Keyspace::meta, "first"), "kept");
  }
}

}  // namespace
}  // namespace warren::storage
