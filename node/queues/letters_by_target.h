#pragma once
// Sets of dying messages, one for each pair of a source queue and a target. Owned by
// TransferSender.

#include <cstdint>
#include <iterator>
#include <map>
#include <utility>
#include <vector>

#include "cluster/metadata/types.h"
#include "node/queues/queue/interval_set.h"

namespace warren::broker {

class LettersByTarget {
 public:
  void add(metadata::QueueUid source, Position position, std::uint64_t target) {
    IntervalSet& positions = sets_[{source, target}];
    if (!positions.contains(position)) positions.insert(position, position + 1);
  }
  /// The targets whose sets have the message, in ascending order.
  std::vector<std::uint64_t> targets_of(metadata::QueueUid source, Position position) const {
    std::vector<std::uint64_t> targets;
    for (auto at = sets_.lower_bound({source, 0}); at != sets_.end() && at->first.first == source;
         ++at)
      if (at->second.contains(position)) targets.push_back(at->first.second);
    return targets;
  }
  void remove(metadata::QueueUid source, Position position) {
    for (auto at = sets_.lower_bound({source, 0});
         at != sets_.end() && at->first.first == source;) {
      at->second.erase(position, position + 1);
      at = at->second.empty() ? sets_.erase(at) : std::next(at);
    }
  }
  void remove(metadata::QueueUid source, Position position, std::uint64_t target) {
    const auto at = sets_.find({source, target});
    if (at == sets_.end()) return;
    at->second.erase(position, position + 1);
    if (at->second.empty()) sets_.erase(at);
  }
  std::uint64_t count(metadata::QueueUid source, std::uint64_t target) const {
    const auto at = sets_.find({source, target});
    return at == sets_.end() ? 0 : at->second.count();
  }
  void remove_all(metadata::QueueUid source) {
    sets_.erase(sets_.lower_bound({source, 0}), sets_.lower_bound({source + 1, 0}));
  }

 private:
  std::map<std::pair<metadata::QueueUid, std::uint64_t>, IntervalSet> sets_;
};

}  // namespace warren::broker
