#pragma once
// The queues that are behind, each with the time up to which it is complete. Pure.

#include <algorithm>
#include <cstddef>
#include <map>
#include <set>

#include "base/clock.h"
#include "cluster/metadata/types.h"

namespace warren::standby {

/// The time of a queue that has never been complete.
inline constexpr Millis kNever = 0;

class Frontier {
 public:
  void set(metadata::QueueUid queue, Millis complete) {
    erase(queue);
    queues_.emplace(queue, times_.insert(complete));
  }
  /// A queue that is behind already keeps its time.
  void add(metadata::QueueUid queue, Millis complete) {
    if (!contains(queue)) set(queue, complete);
  }
  void erase(metadata::QueueUid queue) {
    if (const auto known = queues_.extract(queue)) times_.erase(known.mapped());
  }
  bool contains(metadata::QueueUid queue) const { return queues_.contains(queue); }
  std::size_t size() const { return queues_.size(); }
  /// The time up to which all queues are complete, if those that are not in here are until `rest`.
  Millis earliest(Millis rest) const {
    return times_.empty() ? rest : std::min(rest, *times_.begin());
  }

 private:
  std::multiset<Millis> times_;
  std::map<metadata::QueueUid, std::multiset<Millis>::iterator> queues_;
};

}  // namespace warren::standby
