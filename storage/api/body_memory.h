#pragma once
// The bounded tables in which shared bodies are remembered. They have no locks of their own.

#include <cstddef>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "storage/api/named_bodies.h"

namespace warren::storage {

/// A map that forgets its oldest key when it is full.
template <class Key, class Value>
class FifoMap {
 public:
  explicit FifoMap(std::size_t most) : most_(most) {}

  /// Null if the key is unknown.
  Value* find(const Key& key) {
    const auto found = values_.find(key);
    return found == values_.end() ? nullptr : &found->second;
  }
  void put(const Key& key, Value value) {
    const auto [at, is_new] = values_.insert_or_assign(key, std::move(value));
    if (is_new) order_.push_back(at);
    if (order_.size() > most_) forget_oldest(1);
  }
  void forget_oldest(std::size_t count) {
    for (; count > 0 && !order_.empty(); --count) {
      values_.erase(order_.front());
      order_.pop_front();
    }
  }

 private:
  const std::size_t most_;
  std::map<Key, Value> values_;
  std::deque<typename std::map<Key, Value>::iterator> order_;
};

/// Finds the named bodies that are in memory anyway, and keeps the newest ones there.
class RecentBodies {
 public:
  using Bytes = std::shared_ptr<const std::string>;

  /// Null if the body is not in memory.
  Bytes find(const BodyName& name) {
    const auto* known = known_.find(name);
    return known == nullptr ? nullptr : known->lock();
  }
  Bytes add(const BodyName& name, std::string body) {
    Bytes bytes = std::make_shared<const std::string>(std::move(body));
    known_.put(name, bytes);
    held_bytes_ += held_.emplace_back(bytes)->size();
    for (; held_.size() > 1 && held_bytes_ > kHeldBytesMax; held_.pop_front())
      held_bytes_ -= held_.front()->size();
    return bytes;
  }
  /// Stops keeping bodies in memory, and forgets `count` of the oldest names.
  void rest(std::size_t count) {
    held_.clear();
    held_bytes_ = 0;
    known_.forget_oldest(count);
  }

 private:
  static constexpr std::size_t kKnownMax = 16'384;
  static constexpr std::size_t kHeldBytesMax = 4U << 20;  ///< a single body may be larger

  FifoMap<BodyName, std::weak_ptr<const std::string>> known_{kKnownMax};
  std::deque<Bytes> held_;
  std::size_t held_bytes_{0};
};

}  // namespace warren::storage
