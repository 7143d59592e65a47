#pragma once
// Passes batches of items to one consumer thread, and tells the producers when to wake it.

#include <algorithm>
#include <iterator>
#include <mutex>
#include <utility>
#include <vector>

namespace warren::net {

/// Bound: the producers keep at most one item for each connection in a mailbox.
template <class Item>
class Mailbox {
 public:
  /// Empties `batch`. Returns true if the consumer is asleep; the caller must then wake it.
  [[nodiscard]] bool put(std::vector<Item>& batch) {
    if (batch.empty()) return false;
    const std::lock_guard guard(lock_);
    std::move(batch.begin(), batch.end(), std::back_inserter(items_));
    batch.clear();
    return std::exchange(is_asleep_, false);
  }
  /// Appends all items to `into`. The consumer counts as awake until try_sleep() succeeds.
  template <class Container>
  void take(Container& into) {
    const std::lock_guard guard(lock_);
    std::move(items_.begin(), items_.end(), std::back_inserter(into));
    items_.clear();
    is_asleep_ = false;
  }
  /// Returns false if items are waiting; the consumer must then take them without being woken.
  [[nodiscard]] bool try_sleep() {
    const std::lock_guard guard(lock_);
    is_asleep_ = items_.empty();
    return is_asleep_;
  }

 private:
  std::mutex lock_;
  std::vector<Item> items_;
  bool is_asleep_{true};
};

}  // namespace warren::net
