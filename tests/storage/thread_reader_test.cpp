// The reader's threads. Jobs are held at a gate, and nothing is timed.
#include "storage/journal/thread_reader.h"

#include <gtest/gtest.h>

#include <atomic>
#include <deque>
#include <future>

namespace warren::storage {
namespace {

class ThreadReaderTest : public ::testing::Test {
 protected:
  std::function<void()> next_posted() {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [this] { return !posted_.empty(); });
    auto work = std::move(posted_.front());
    posted_.pop_front();
    return work;
  }

  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<std::function<void()>> posted_;
  ThreadReader reader_{[this](std::function<void()> work) {
    const std::lock_guard lock(mutex_);
    posted_.push_back(std::move(work));
    changed_.notify_one();
  }};
};

TEST_F(ThreadReaderTest, AReadThatHangsIsReportedAndHoldsUpNoOther) {
  std::promise<int> gate;
  PendingRead<int> hung, other;
  hung.start(
      &reader_, [opened = gate.get_future().share()] { return opened.get(); }, [] {});
  other.start(
      &reader_, [] { return 2; }, [] {});
  next_posted()();
  EXPECT_TRUE(other.is_ready());
  EXPECT_FALSE(hung.is_ready());
  EXPECT_GT(reader_.read_ms(), 0);
  gate.set_value(1);
  while (!hung.is_ready()) next_posted()();
  EXPECT_EQ(hung.take(), 1);
}

TEST_F(ThreadReaderTest, AResultThatWasDiscardedWakesNobody) {
  PendingRead<int> read;
  read.start(
      &reader_, [] { return 1; }, [] { ADD_FAILURE(); });
  const auto deliver = next_posted();
  read.reset();
  deliver();
  EXPECT_FALSE(read.is_ready());
}

TEST_F(ThreadReaderTest, NoJobStartsWhileTooManyBytesAreUndelivered) {
  std::atomic<int> jobs{0};
  const auto large_read = [&] {
    ++jobs;
    reader_.row_done(ThreadReader::kUndeliveredBytesMax);
  };
  reader_.submit(large_read, [] {});
  const auto deliver = next_posted();
  reader_.submit(large_read, [] {});
  for (int n = 0; n < 100; ++n) std::this_thread::yield();
  EXPECT_EQ(jobs, 1);
  deliver();
  next_posted()();
  EXPECT_EQ(jobs, 2);
}

TEST_F(ThreadReaderTest, NothingIsDeliveredAfterTheStop) {
  reader_.submit([] {}, [] { ADD_FAILURE(); });
  const auto deliver = next_posted();
  reader_.stop();
  deliver();
}

}  // namespace
}  // namespace warren::storage
