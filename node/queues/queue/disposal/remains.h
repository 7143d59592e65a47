#pragma once
// Frees large maps and sets in slices. Pure.

#include <algorithm>
#include <cstddef>
#include <functional>
#include <iterator>
#include <memory>
#include <utility>
#include <vector>

#include "base/bound.h"

namespace warren::broker {

class QueueHost;

/// A class with such containers has a method `dispose(Remains&)`, which leaves it empty.
class Remains {
 public:
  /// Empties the container. Its elements must not refer to their queue.
  template <class Container>
  void take(Container& container) {
    static constexpr Bound<std::size_t> kFreedAtOnce{"freed at once", 64, 0};
    if (container.size() <= kFreedAtOnce) return container.clear();
    parts_.emplace_back(
        [kept = std::make_shared<Container>(std::exchange(container, {}))](std::size_t most) {
          const std::size_t count = std::min(most, kept->size());
          kept->erase(kept->begin(), std::next(kept->begin(), static_cast<std::ptrdiff_t>(count)));
          return count;
        });
  }
  /// Has the host free all that was taken.
  void free_in_steps(QueueHost& host);

 private:
  /// Each frees up to so many elements, and returns their number.
  std::vector<std::function<std::size_t(std::size_t)>> parts_;
};

}  // namespace warren::broker
