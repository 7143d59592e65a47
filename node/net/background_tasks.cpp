#include "node/net/background_tasks.h"

namespace warren::server {

void BackgroundTasks::add(std::string cause, Step step) {
  tasks_.push_back({std::move(cause), std::move(step)});
  want_slice();
}

void BackgroundTasks::want_slice() {
  if (wanted_ || tasks_.empty()) return;
  wanted_ = true;
  post_([this] {
    wanted_ = false;
    slice();
  });
}

void BackgroundTasks::slice() {
  Task task = std::move(tasks_.front());
  tasks_.pop_front();
  bool more = true;
  {
    const LongTurns::Watch watch(turns_, task.cause);
    // The slice is measured by the steady clock, because time taken by other processes also delays
    // clients.
    const auto end = std::chrono::steady_clock::now() + kSlice;
    do {
      watch.count_step();
      more = task.step();
    } while (more && std::chrono::steady_clock::now() < end);
    if (!more) task.step = nullptr;  // freeing its objects counts towards this turn
  }
  if (more) tasks_.push_back(std::move(task));
  want_slice();
}

void Background::run(Work work) {
  const std::lock_guard guard(lock_);
  if (!thread_.joinable()) thread_ = std::thread([this] { serve(); });
  waiting_.push_back(std::move(work));
  wake_.notify_one();
}

void Background::serve() {
  std::unique_lock guard(lock_);
  for (;;) {
    wake_.wait(guard, [this] { return ends_ || !waiting_.empty(); });
    if (ends_) return;
    Work work = std::move(waiting_.front());
    waiting_.pop_front();
    guard.unlock();
    post_(work());
    work = nullptr;
    guard.lock();
  }
}

Background::~Background() {
  {
    const std::lock_guard guard(lock_);
    ends_ = true;
  }
  wake_.notify_one();
  if (thread_.joinable()) thread_.join();
}

}  // namespace warren::server
