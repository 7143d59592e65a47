#pragma once
// The groups that have lately had new entries, by leader. When a leader is lost, its clients wait
// for these groups first. Pure. Owner: the Pacer.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <utility>

#include "cluster/raft/types.h"
#include "cluster/replica/pacing/pacing.h"
#include "storage/api/store.h"

namespace warren::replica {

class RecentGroups {
 public:
  /// Lists the group at most four times a second.
  void note(raft::NodeId leader, storage::GroupUid uid, GroupPacing& pacing, Millis now) {
    if (std::exchange(pacing.active_at, quarter_of(now)) == quarter_of(now)) return;
    auto& groups = by_leader_[leader];
    groups.push_front(uid);
    if (groups.size() > kMost) groups.pop_back();
  }
  /// Whether the group was noted in the last half second. The answer repeats after a minute.
  static bool is_busy(const GroupPacing& pacing, Millis now) {
    return pacing.active_at == quarter_of(now) || pacing.active_at == quarter_of(now - kQuarterMs);
  }
  /// Removes and returns the leader's groups, the most recent first.
  std::deque<storage::GroupUid> take(raft::NodeId leader) {
    auto found = by_leader_.extract(leader);
    return found ? std::move(found.mapped()) : std::deque<storage::GroupUid>();
  }

 private:
  static constexpr std::size_t kMost = 1'024;  ///< for each leader
  static constexpr Millis kQuarterMs = 256;

  static std::uint8_t quarter_of(Millis at) {
    return static_cast<std::uint8_t>(at / kQuarterMs % 255 + 1);
  }

  std::map<raft::NodeId, std::deque<storage::GroupUid>> by_leader_;
};

}  // namespace warren::replica
