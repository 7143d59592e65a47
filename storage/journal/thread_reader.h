#pragma once
// The Reader of a running node. One thread serves a healthy disc. Further threads join while jobs
// take long, so that one slow read does not hold up the others. Owner: the event loop's thread.

#include <chrono>
#include <condition_variable>
#include <list>
#include <mutex>
#include <thread>
#include <vector>

#include "storage/api/reader.h"

namespace warren::storage {

/// Bounds: no job starts while kUndeliveredBytesMax or kUndeliveredJobsMax wait for the owner.
class ThreadReader final : public Reader {
 public:
  static constexpr std::size_t kThreadsMax = 8;
  static constexpr std::size_t kUndeliveredBytesMax = 2U << 20;
  static constexpr std::size_t kUndeliveredJobsMax = 128;

  /// `post` is called on any thread, and runs its argument on the owner's.
  explicit ThreadReader(std::function<void(std::function<void()>)> post) : post_(std::move(post)) {}
  ~ThreadReader() override { stop(); }

  void submit(std::function<void()> work, std::function<void()> done) override;
  bool row_done(std::size_t bytes) override;
  std::int64_t read_ms() const override;
  /// Waits for the running jobs, and drops all results. Repeated calls do nothing.
  void stop();

 private:
  using Clock = std::chrono::steady_clock;
  struct Job {
    std::function<void()> work, done;
    std::thread::id thread{};
    Clock::time_point began{}, row_began{};
    Clock::duration longest_row{};
    std::size_t bytes{0};
  };

  void call_thread();
  void run();
  bool await_job(std::unique_lock<std::mutex>& lock);
  void deliver();

  const std::function<void(std::function<void()>)> post_;
  const std::shared_ptr<char> alive_{std::make_shared<char>()};

  mutable std::mutex mutex_;  // guards all that follows
  std::condition_variable wake_;
  std::list<Job> waiting_, running_, finished_;
  std::size_t finished_bytes_{0};
  std::vector<std::thread> threads_;
  bool stopping_{false};
  Clock::duration last_read_{};
  Clock::time_point last_read_at_{};
};

}  // namespace warren::storage
