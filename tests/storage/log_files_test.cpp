#include "storage/disc/log_files.h"

#include <gtest/gtest.h>

#include <chrono>
#include <filesystem>
#include <functional>
#include <future>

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

}  // namespace
}  // namespace warren::storage
