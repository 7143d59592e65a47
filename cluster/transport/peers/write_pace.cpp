#include "cluster/transport/peers/write_pace.h"

#include <algorithm>

namespace warren::transport {

bool WritePace::wrote(std::size_t bytes, std::chrono::milliseconds waited) {
  const std::size_t before = bytes_;
  if (waited > kMostTime) {
    const std::size_t in_time = bytes * static_cast<std::size_t>(kMostTime.count()) /
                                static_cast<std::size_t>(waited.count());
    while (bytes_ > kLeastBytes && bytes_ > in_time) bytes_ /= 2;
  } else if (bytes >= bytes_ / 2 && waited < kMostTime / 4) {  // a small write proves nothing
    bytes_ = std::min(2 * bytes_, kMessageBytes);
  }
  return bytes_ != before;
}

}  // namespace warren::transport
