#pragma once
// Waits for several results that arrive on any threads. Private to cluster/transport.

#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

namespace warren::transport {

/// Calls `start(index, put)` for each index below `count`. When each `put` has been called once,
/// `done` gets the results in the order of their indices.
template <class T, class Start>
void gather_results(std::size_t count, const Start& start,
                    const std::function<void(std::vector<T>)>& done) {
  struct Round {
    std::vector<T> results;
    std::atomic<std::size_t> arrived{0};
  };
  if (count == 0) return done({});
  const auto round = std::make_shared<Round>();
  round->results.resize(count);
  for (std::size_t index = 0; index < count; ++index) {
    start(index, [round, index, count, done](T result) {
      round->results[index] = std::move(result);
      if (++round->arrived == count) done(std::move(round->results));
    });
  }
}

}  // namespace warren::transport
