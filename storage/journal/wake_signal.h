#pragma once
// Wakes one sleeping thread, like a condition variable but with one system call less: glibc marks
// the mutex as contended after each wait on a condition, so the next unlock enters the kernel.
// Owner: ThreadCommitter.

#include <semaphore.h>

#include <chrono>
#include <mutex>

namespace warren::storage {

/// A notification that finds no sleeper ends the next wait, so callers must check their condition
/// in a loop. The semaphores of libstdc++ are not used, because they yield before they sleep.
class WakeSignal {
 public:
  using Clock = std::chrono::steady_clock;

  WakeSignal();
  ~WakeSignal();
  WakeSignal(const WakeSignal&) = delete;
  WakeSignal& operator=(const WakeSignal&) = delete;

  /// Any thread may call.
  void notify();
  /// Releases `lock` while it sleeps.
  void wait(std::unique_lock<std::mutex>& lock);
  /// Likewise. Returns false if the deadline has ended the wait.
  bool wait_until(std::unique_lock<std::mutex>& lock, Clock::time_point deadline);

 private:
  sem_t semaphore_{};
};

}  // namespace warren::storage
