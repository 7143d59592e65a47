#pragma once
// Sets of a queue's dying messages, one for each target. Owned by an Outbox.

#include <cstdint>
#include <iterator>
#include <map>
#include <vector>

#include "node/queues/queue/interval_set.h"

namespace warren::broker {

class LettersByTarget {
 public:
  void add(Position position, std::uint64_t target) {
    IntervalSet& positions = sets_[target];
    if (!positions.contains(position)) positions.insert(position, position + 1);
  }
  /// The targets whose sets have the message, in ascending order.
  std::vector<std::uint64_t> targets_of(Position position) const {
    std::vector<std::uint64_t> targets;
    for (const auto& [target, positions] : sets_)
      if (positions.contains(position)) targets.push_back(target);
    return targets;
  }
  void remove(Position position) {
    for (auto at = sets_.begin(); at != sets_.end();) at = remove_from(at, position);
  }
  void remove(Position position, std::uint64_t target) {
    if (const auto at = sets_.find(target); at != sets_.end()) remove_from(at, position);
  }
  /// No set is empty.
  const std::map<std::uint64_t, IntervalSet>& sets() const { return sets_; }

 private:
  using Sets = std::map<std::uint64_t, IntervalSet>;

  Sets::iterator remove_from(Sets::iterator at, Position position) {
    at->second.erase(position, position + 1);
    return at->second.empty() ? sets_.erase(at) : std::next(at);
  }

  Sets sets_;
};

}  // namespace warren::broker
