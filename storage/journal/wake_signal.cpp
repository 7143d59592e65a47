#include "storage/journal/wake_signal.h"

#include <cerrno>
#include <ctime>

namespace warren::storage {

WakeSignal::WakeSignal() { ::sem_init(&semaphore_, 0, 0); }

WakeSignal::~WakeSignal() { ::sem_destroy(&semaphore_); }

void WakeSignal::notify() { ::sem_post(&semaphore_); }

void WakeSignal::wait(std::unique_lock<std::mutex>& lock) {
  lock.unlock();
  ::sem_wait(&semaphore_);
  lock.lock();
}

bool WakeSignal::wait_until(std::unique_lock<std::mutex>& lock, Clock::time_point deadline) {
  const std::chrono::nanoseconds time = deadline.time_since_epoch();
  constexpr std::chrono::seconds kSecond{1};
  const timespec until{.tv_sec = time / kSecond, .tv_nsec = (time % kSecond).count()};
  lock.unlock();
  const bool is_early =
      ::sem_clockwait(&semaphore_, CLOCK_MONOTONIC, &until) == 0 || errno == EINTR;
  lock.lock();
  return is_early;
}

}  // namespace warren::storage
