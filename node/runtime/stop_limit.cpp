#include "node/runtime/stop_limit.h"

#include <chrono>
#include <condition_variable>
#include <mutex>
#include <utility>

namespace warren::server {

std::jthread limit_stop(Millis limit_ms, std::function<void()> end) {
  return std::jthread([limit_ms, end = std::move(end)](const std::stop_token& over) {
    std::mutex lock;
    std::condition_variable_any wake;
    std::unique_lock held(lock);
    wake.wait_for(held, over, std::chrono::milliseconds(limit_ms), [] { return false; });
    if (!over.stop_requested()) end();
  });
}

}  // namespace warren::server
