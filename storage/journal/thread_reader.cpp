#include "storage/journal/thread_reader.h"

#include <pthread.h>

#include <algorithm>

namespace warren::storage {
namespace {

/// After this time a job is asked to end, and the next one starts beside it.
constexpr std::chrono::milliseconds kLongReadJob{20};
/// A finished read describes the disc for this long.
constexpr std::chrono::milliseconds kReadRemembered{200};

}  // namespace

void ThreadReader::submit(std::function<void()> work, std::function<void()> done) {
  const std::lock_guard lock(mutex_);
  if (stopping_) return;
  waiting_.push_back({std::move(work), std::move(done)});
  if (waiting_.size() == 1) call_thread();
}

/// Makes sure that a free thread watches the waiting jobs. Requires: the lock is held.
void ThreadReader::call_thread() {
  if (threads_.size() > running_.size()) return wake_.notify_one();
  if (threads_.size() < kThreadsMax) threads_.emplace_back([this] { run(); });
}

bool ThreadReader::await_job(std::unique_lock<std::mutex>& lock) {
  while (!stopping_) {
    if (waiting_.empty() || finished_bytes_ >= kUndeliveredBytesMax ||
        finished_.size() >= kUndeliveredJobsMax) {
      wake_.wait(lock);
    } else if (running_.empty() || Clock::now() >= running_.back().began + kLongReadJob) {
      return true;
    } else {
      wake_.wait_until(lock, running_.back().began + kLongReadJob);
    }
  }
  return false;
}

void ThreadReader::run() {
  pthread_setname_np(pthread_self(), "reader");
  std::unique_lock lock(mutex_);
  while (await_job(lock)) {
    const auto job = waiting_.begin();
    running_.splice(running_.end(), waiting_, job);
    job->thread = std::this_thread::get_id();
    job->began = job->row_began = Clock::now();
    if (!waiting_.empty()) call_thread();
    lock.unlock();
    job->work();
    lock.lock();
    if (job->bytes != 0) {
      last_read_ = job->longest_row;
      last_read_at_ = Clock::now();
    }
    finished_bytes_ += job->bytes;
    finished_.splice(finished_.end(), running_, job);
    if (finished_.size() > 1) continue;
    lock.unlock();
    post_([this, alive = std::weak_ptr(alive_)] {
      if (!alive.expired()) deliver();
    });
    lock.lock();
  }
}

void ThreadReader::deliver() {
  std::list<Job> jobs;
  {
    const std::lock_guard lock(mutex_);
    jobs.swap(finished_);
    finished_bytes_ = 0;
    if (!waiting_.empty()) call_thread();
  }
  for (const Job& job : jobs) job.done();
}

bool ThreadReader::row_done(std::size_t bytes) {
  const Clock::time_point now = Clock::now();
  const std::lock_guard lock(mutex_);
  const auto job = std::ranges::find(running_, std::this_thread::get_id(), &Job::thread);
  if (job == running_.end()) return true;
  job->bytes += bytes;
  job->longest_row = std::max(job->longest_row, now - std::exchange(job->row_began, now));
  return !stopping_ && now - job->began < kLongReadJob;
}

std::int64_t ThreadReader::read_ms() const {
  const Clock::time_point now = Clock::now();
  const std::lock_guard lock(mutex_);
  Clock::duration longest = now - last_read_at_ < kReadRemembered ? last_read_ : Clock::duration();
  for (const Job& job : running_)
    longest = std::max({longest, job.longest_row, now - job.row_began});
  return std::chrono::duration_cast<std::chrono::milliseconds>(longest).count();
}

void ThreadReader::stop() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  wake_.notify_all();
  for (std::thread& thread : threads_) thread.join();
  threads_.clear();
  waiting_.clear();
  finished_.clear();
}

}  // namespace warren::storage
