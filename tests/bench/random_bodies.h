#pragma once
// Bodies that do not compress, for the benchmarks that write to a store.

#include <algorithm>
#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "node/perf/random_bytes.h"

namespace warren::bench {

/// The bodies are made in advance, so that they add nothing to the measured time.
class RandomBodies {
 public:
  explicit RandomBodies(std::size_t bytes)
      : bodies_(1 + kRepeatAfterBytes / std::max<std::size_t>(bytes, 16)) {
    perf::RandomBytes random;
    for (auto& body : bodies_) {
      body = std::make_shared<std::string>(bytes, '\0');
      random.fill(body->data(), bytes);
    }
  }

  const std::shared_ptr<std::string>& next() { return bodies_[taken_++ % bodies_.size()]; }

 private:
  static constexpr std::size_t kRepeatAfterBytes = 4 << 20;  // more than a block of a table file

  std::vector<std::shared_ptr<std::string>> bodies_;
  std::size_t taken_{0};
};

}  // namespace warren::bench
