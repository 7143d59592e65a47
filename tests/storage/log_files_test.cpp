#include "storage/disc/log_files.h"

#include <gtest/gtest.h>
#include <sys/inotify.h>

#include <array>
#include <chrono>
#include <filesystem>
#include <functional>
#include <future>
#include <set>
#include <thread>

#include "storage/disc/batch_count.h"
#include "tests/storage/disc_support.h"

namespace warren::storage {
namespace {

class WatchedDeletions final : public rocksdb::FileSystemWrapper {
 public:
  WatchedDeletions() : FileSystemWrapper(rocksdb::FileSystem::Default()) {}
  const char* Name() const override { return "watched_deletions"; }
  rocksdb::IOStatus DeleteFile(const std::string& name, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* debug) override {
    during_deletion();
    return target()->DeleteFile(name, options, debug);
  }

  std::function<void()> during_deletion;
};

class LogFilesTest : public DiscTest {
 protected:
  std::string begin_log() {
    std::string path = dir_.path() + "/" + std::to_string(++count_) + ".log";
    EXPECT_TRUE(logs_.NewWritableFile(path, {}, &newest_, nullptr).ok());
    return path;
  }

  const std::shared_ptr<WatchedDeletions> system_ = std::make_shared<WatchedDeletions>();
  LogFiles logs_{system_, dir_.path(), 0, nullptr};
  std::unique_ptr<rocksdb::FSWritableFile> newest_;
  int count_{0};
};

TEST_F(LogFilesTest, ALogBeginsWhileAnOldOneIsBeingDeleted) {
  const std::string old = begin_log();
  begin_log();
  std::future<std::string> next;
  system_->during_deletion = [&] {
    next = std::async(std::launch::async, [this] { return begin_log(); });
    EXPECT_EQ(next.wait_for(std::chrono::minutes(1)), std::future_status::ready);
  };
  ASSERT_TRUE(logs_.DeleteFile(old, {}, nullptr).ok());
  EXPECT_TRUE(std::filesystem::exists(next.get()));
  EXPECT_FALSE(std::filesystem::exists(old));
}

TEST_F(LogFilesTest, TheNewLogOfAFastWriterGetsNoZeros) {
  begin_log();
  logs_.prepare_ahead();
  logs_.add_bytes(100 << 20);
  const std::string log = begin_log();
  logs_.prepare_ahead();
  EXPECT_EQ(std::filesystem::file_size(log), 0U);

  logs_.add_bytes(1 << 20);
  logs_.prepare_ahead();
  EXPECT_EQ(std::filesystem::file_size(log), 2U << 20) << "the writer has slowed down";
}

TEST_F(LogFilesTest, ReplayedBytesDoNotCountAsFastWriting) {
  logs_.add_bytes(100 << 20);
  const std::string log = begin_log();
  logs_.prepare_ahead();
  EXPECT_GT(std::filesystem::file_size(log), 0U);
}

/// Counts how often any thread reads a directory.
class ListingCounter {
 public:
  explicit ListingCounter(const std::string& directory) {
    EXPECT_GE(::inotify_add_watch(fd_, directory.c_str(), IN_ACCESS), 0);
  }
  ~ListingCounter() { ::close(fd_); }
  ListingCounter(const ListingCounter&) = delete;
  ListingCounter& operator=(const ListingCounter&) = delete;

  /// Since the last call. The system may merge listings that follow each other.
  int take() const {
    int listings = 0;
    alignas(inotify_event) std::array<char, 4096> events{};
    for (ssize_t size = 0; (size = ::read(fd_, events.data(), events.size())) > 0;)
      for (const char* at = events.data(); at < events.data() + size;) {
        const auto* event = reinterpret_cast<const inotify_event*>(at);
        listings += (event->mask & IN_ISDIR) != 0 ? 1 : 0;
        at += sizeof *event + event->len;
      }
    return listings;
  }

 private:
  const int fd_ = ::inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
};

class SpareLogsTest : public DiscTest {
 protected:
  static constexpr std::size_t kLogBytes = 100, kSparesMax = 200;

  std::string path_of(int number) const {
    return dir_.path() + "/" + std::to_string(number) + ".log";
  }
  /// Writes a log with one batch, which has the log's number.
  std::unique_ptr<rocksdb::FSWritableFile> write_log() {
    std::unique_ptr<rocksdb::FSWritableFile> file;
    EXPECT_TRUE(logs_.NewWritableFile(path_of(++last_), {}, &file, nullptr).ok());
    EXPECT_TRUE(file->Append(std::string(kLogBytes, 'x'), {}, nullptr).ok());
    logs_.set_last_number(static_cast<std::uint64_t>(last_));
    return file;
  }
  void write_logs(int count) {
    while (count-- > 0) write_log();
  }
  void release(int number) { EXPECT_TRUE(logs_.DeleteFile(path_of(number), {}, nullptr).ok()); }
  std::size_t names_with(std::string_view part) const {
    return static_cast<std::size_t>(
        std::ranges::count_if(file_sizes(dir_.path()), [part](const auto& file) {
          return file.first.filename().string().find(part) != std::string::npos;
        }));
  }

  LogFiles logs_{rocksdb::FileSystem::Default(), dir_.path(), (kSparesMax * kLogBytes) + 1,
                 nullptr};
  int last_{0};
};

TEST_F(SpareLogsTest, SparesAreBoundedByTheirBytes) {
  write_logs(kSparesMax + 11);
  for (int number = 1; number < last_; ++number) release(number);
  EXPECT_EQ(names_with("spare-"), kSparesMax);
  write_logs(5);
  for (int number = last_ - 5; number < last_; ++number) release(number);
  EXPECT_EQ(names_with("spare-"), kSparesMax) << "a reused spare leaves room for another";
  EXPECT_EQ(names_with(".base-"), 1U) << "only the newest log needs its mark";
  logs_.drop_spares(2);
  EXPECT_EQ(names_with("spare-"), 2U);
  EXPECT_EQ(logs_.space().files, 1U);
}

TEST_F(SpareLogsTest, ALogIsNotReusedBeforeItIsClosed) {
  auto open = write_log();
  write_log();
  release(1);
  write_log();
  EXPECT_EQ(logs_.reused(), 0U);
  open.reset();
  write_log();
  EXPECT_EQ(logs_.reused(), 1U);
  EXPECT_EQ(read_base(path_of(4)), 3U);
}

TEST_F(SpareLogsTest, ALogBeginsAlthoughItsSpareWasRemoved) {
  write_logs(2);
  release(1);
  ASSERT_TRUE(std::filesystem::remove(dir_.path() + "/spare-0"));
  write_log();
  EXPECT_EQ(logs_.reused(), 0U);
  EXPECT_EQ(names_with(".base-"), 0U);
}

TEST_F(SpareLogsTest, TheLogsOfAnEarlierRunCountAsSpaceUntilTheyAreDeleted) {
  write_logs(3);
  LogFiles next(rocksdb::FileSystem::Default(), dir_.path(), 0, nullptr);
  EXPECT_EQ(next.space().files, 3U);
  ASSERT_TRUE(next.DeleteFile(path_of(1), {}, nullptr).ok());
  EXPECT_EQ(next.space().files, 2U);
}

/// The order in which RocksDB deletes logs depends on its version.
TEST_F(SpareLogsTest, ManyDeletionsInEitherOrderWriteTheCountAtMostTwice) {
  for (const bool ascending : {true, false}) {
    const int first = std::max(last_, 1);
    write_logs(50);
    std::unique_ptr<rocksdb::FSWritableFile> empty;
    ASSERT_TRUE(logs_.NewWritableFile(path_of(++last_), {}, &empty, nullptr).ok());
    std::set<std::uint64_t> counts;
    for (int n = 0; n < last_ - first; ++n) {
      release(ascending ? first + n : last_ - 1 - n);
      const BatchCount count = BatchCount::read(dir_.path());
      counts.insert(count.file);
      const auto newest = static_cast<std::uint64_t>(last_ - 1);
      EXPECT_TRUE(std::filesystem::exists(path_of(last_ - 1)) ||
                  (count.file == newest && count.number == newest));
    }
    EXPECT_LE(counts.size(), 2U);
    EXPECT_EQ(names_with("batches-"), 1U);
  }
}

TEST_F(SpareLogsTest, AnEmptyLogDoesNotStandInForTheCount) {
  write_logs(2);
  std::unique_ptr<rocksdb::FSWritableFile> empty;
  for (const int number : {3, 4})
    ASSERT_TRUE(logs_.NewWritableFile(path_of(number), {}, &empty, nullptr).ok());
  release(1);
  release(2);
  EXPECT_EQ(BatchCount::read(dir_.path()).file, 2U);
}

using ManyLogsTest = DiscTest;

TEST_F(ManyLogsTest, WritesFlushesAndIdleLooksNeverListTheDirectory) {
  const auto store = must_open(dir_.store());
  store->floors_loaded();
  const auto cycle = [&](std::uint64_t index) {
    ASSERT_TRUE(store->write(one_put(Keyspace::log, log_key(1, index), "v"), Durability::synced));
    disc(*store).flush_if_idle();
    ASSERT_TRUE(disc(*store).flush_all());
  };
  cycle(1);
  const ListingCounter listings(dir_.store());
  for (std::uint64_t index = 2; index < 8; ++index) cycle(index);
  EXPECT_GT(disc(*store).reused_logs(), 0U);
  EXPECT_EQ(listings.take(), 0);
  files(dir_.store(), ".log");
  EXPECT_GT(listings.take(), 0);
}

TEST_F(ManyLogsTest, AStoreWithASmallBufferFreesNoLogWhenItReleasesAll) {
  DiscOptions options;
  options.path = dir_.store();
  options.log_write_buffer_bytes = 64 << 10;
  options.reclaim_interval = {};
  const auto store = open_disc_store(options, log_).value();
  // The row of the other family keeps every log that is begun after it.
  ASSERT_TRUE(store->write(one_put(Keyspace::meta, "key", "value"), Durability::synced));
  const std::string value(100 << 10, 'v');
  for (std::uint64_t index = 1; index <= 60; ++index)
    ASSERT_TRUE(store->write(one_put(Keyspace::log, log_key(1, index), value), Durability::synced));
  const auto logs = std::ssize(files(dir_.store(), ".log"));
  ASSERT_GE(logs, 50);
  ASSERT_TRUE(disc(*store).flush_all());
  const auto is_spare = [](const auto& file) {
    return file.first.filename().string().starts_with("spare-");
  };
  while (files(dir_.store(), ".log").size() > 1) std::this_thread::yield();
  EXPECT_GE(std::ranges::count_if(file_sizes(dir_.store()), is_spare), logs - 1);
}

}  // namespace
}  // namespace warren::storage
