#pragma once
// Decides how much of its log a group keeps behind its checkpoint for other members, and counts
// those bytes in the node's LogBudget. Owner: the group.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "base/lazy_container.h"
#include "cluster/raft/core.h"
#include "cluster/replica/liveness.h"
#include "cluster/replica/log_budget.h"
#include "cluster/replica/records.h"

namespace warren::replica {

/// The purposes for which entries behind the checkpoint are kept.
enum class Keep : std::uint8_t {
  for_all_members,      ///< also for absent ones, and some entries in any case
  for_running_members,  ///< only what a member needs that is not suspected
  nothing,
};

/// Invariant: the size of every kept entry is known, unless the state machine reads that entry.
class KeptLog {
 public:
  explicit KeptLog(LogBudget& budget) : budget_(budget) {}
  ~KeptLog() { clear(); }
  KeptLog(const KeptLog&) = delete;
  KeptLog& operator=(const KeptLog&) = delete;

  /// The entry replaces any entries from its index on.
  void appended(const raft::Entry& entry);
  /// The whole log has been replaced.
  void clear();
  /// Sets the number of entries that are kept behind the next checkpoint although nobody lacks
  /// them.
  void set_trailing(raft::Index entries) { trailing_ = static_cast<std::uint32_t>(entries); }
  /// Entries that arrive during a snapshot must be kept, or its receiver needs another one. They
  /// are outside the budget up to 16 times the bytes that the snapshot has delivered.
  void snapshot_advanced(std::uint64_t bytes) { state().snapshot_bytes += bytes; }

  /// Returns the index up to which the log may be dropped, at most that of the `checkpoint`. A
  /// member that lacks `laggard_entries` or more is waited for only while it gains ground.
  raft::Index shorten(const raft::Core& core, const PeerTable& peers, raft::Index checkpoint,
                      Keep keep, raft::Index laggard_entries);
  /// Updates the group's share of the budget. `live` belongs to the checkpoint, and may be null.
  void count(Group& group, raft::Index checkpoint, const LiveEntries* live);
  /// Whether entries are kept for members that no longer need them.
  bool has_served(const raft::Core& core, raft::Index checkpoint) const;
  /// The number of entries whose sizes are known.
  std::size_t size() const { return state_ ? state_->sizes.size() : 0; }

 private:
  /// A member that is too far behind, as the last checkpoint found it.
  struct Laggard {
    raft::NodeId node;
    raft::Index behind;  ///< the least so far
    int chances{4};      ///< checkpoints until it is given up, unless it gains ground
  };
  struct State {
    raft::Index first{1};              ///< the index of sizes.front()
    std::vector<std::uint32_t> sizes;  ///< up to the end of the log
    std::uint64_t snapshot_bytes{0};
    LazyContainer<std::vector<Laggard>> laggards;
    LogBudget::Share share;
  };

  State& state();
  bool waits_for(raft::NodeId node, raft::Index behind, std::vector<Laggard>& laggards) const;

  LogBudget& budget_;
  std::unique_ptr<State> state_;  ///< null while no size is known
  std::uint32_t trailing_{0};
  bool waits_{false};  ///< a member lacked kept entries at the last call of shorten()
};

}  // namespace warren::replica
