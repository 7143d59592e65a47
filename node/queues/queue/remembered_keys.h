#pragma once
// The deduplication keys that an exchange remembers after their messages have left. Each key is a
// message without a body in the exchange's queue. Owned by that queue's Dispatcher.

#include <cstddef>
#include <map>
#include <set>

#include "node/queues/queue/due_index.h"

namespace warren::broker {

/// Orders the keys by age and by expiry time. A key that is removed leaves nothing behind, so the
/// memory depends on the size of the cache alone.
class RememberedKeys {
 public:
  bool empty() const { return expiry_.empty(); }
  std::size_t size() const { return expiry_.size(); }
  /// `expires_at` is a wall time.
  void add(Position p, Millis expires_at) {
    if (expiry_.emplace(p, expires_at).second) by_expiry_.insert({expires_at, p});
  }
  /// Requires: the key is here.
  void remove(Position p) {
    by_expiry_.erase({expiry_.at(p), p});
    expiry_.erase(p);
  }
  /// Both require: !empty().
  Position oldest() const { return expiry_.begin()->first; }
  const DueIndex::Entry& first_to_expire() const { return *by_expiry_.begin(); }
  std::size_t memory_bytes() const {
    return size() * 2 * (sizeof(DueIndex::Entry) + 4 * sizeof(void*));
  }

 private:
  std::map<Position, Millis> expiry_;
  std::set<DueIndex::Entry> by_expiry_;
};

}  // namespace warren::broker
