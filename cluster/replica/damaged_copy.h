#pragma once
// The state of one damaged copy of a group while it is repaired. Owner: CopyRepair.

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "base/clock.h"
#include "cluster/replica/log_survey.h"
#include "cluster/replica/records.h"
#include "cluster/replica/state_machine.h"

namespace warren::replica {

/// Members that stay silent for this long are no longer waited for, although requests to them
/// continue.
inline constexpr Millis kRepairPatienceMs = 5'000;

struct UnreadableEntry {
  Millis since_ms{0};
  bool needed{false};  ///< false until a checkpoint shows whether the entry still matters
  bool holds_snapshot_up{false};
  std::vector<raft::NodeId> lacking{};  ///< members that have no good copy either
  raft::Term reported_in{0};  ///< the last term in which a reader was told that the entry is lost

  bool lacked_by(raft::NodeId member) const {
    return std::ranges::find(lacking, member) != lacking.end();
  }
};

/// A copy that cannot be opened. It takes no part in its group, and so it casts no vote.
struct ClosedCopy {
  GroupRecord record;
  LogSurvey survey;
  std::unique_ptr<StateMachine> machine;  ///< holds no state, but its owner may point to it
};

struct DamagedCopy {
  storage::GroupUid log_uid{0};
  std::map<raft::Index, UnreadableEntry> entries;
  bool rows_lost{false};  ///< its checkpoint cannot be read
  std::optional<ClosedCopy> closed;
  std::vector<raft::NodeId> others;  ///< the members to ask

  Millis since_ms{0};
  Millis review_at_ms{0};
  Millis ask_at_ms{0};
  Millis paused_until_ms{0};  ///< see CopyRepair::is_paused
  raft::Index asked_to{0};    ///< the next request starts after this index
  int writes{0};              ///< writes that are not durable yet
  bool wants_rebuild{false};
  bool logged{false};
  bool logged_as_lost{false};

  /// Whether no responding member has a good copy of the entry.
  bool is_lost(const UnreadableEntry& entry, Millis now) const {
    const auto lacks = [&](raft::NodeId member) { return entry.lacked_by(member); };
    return entry.needed &&
           (now - entry.since_ms >= kRepairPatienceMs || std::ranges::all_of(others, lacks));
  }
};

/// The damage of one replica, as it is shown to operators.
struct DamageReport {
  bool closed{false};
  bool rows_lost{false};
  bool stuck{false};                 ///< the responding members cannot repair all of the damage
  std::vector<raft::Index> lost;     ///< entries without a good copy, ascending
  std::size_t pending{0};            ///< other unreadable entries
  std::vector<raft::NodeId> silent;  ///< members that may still have a lost entry
};

}  // namespace warren::replica
