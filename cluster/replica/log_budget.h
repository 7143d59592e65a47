#pragma once
// One budget for the bytes that all groups of a node keep in their logs only for other members:
// entries that a checkpoint covers, and that the state machine does not read any more. Owner: the
// ReplicaNode.

#include <cstdint>
#include <limits>
#include <map>

namespace warren::replica {

class Group;
class ReplicaNode;

/// Beyond the budget, the groups that keep the most drop their entries, and the members that lack
/// those entries get a snapshot. The groups are ordered by their bytes, so none is searched for.
class LogBudget {
 public:
  using Shares = std::multimap<std::uint64_t, Group*>;
  /// A group's place in the budget.
  struct Share {
    Shares::iterator at{};
    bool counted{false};
    bool for_snapshot{false};
  };

  explicit LogBudget(std::uint64_t bytes) : bytes_max_(bytes) {}
  static LogBudget& of(ReplicaNode& node);

  /// Sets the free space of the disc beyond the limit of its alarm. The groups keep at most half of
  /// it, or a sixteenth of the budget if that is more.
  void set_room(std::uint64_t bytes) { room_ = bytes; }
  bool disc_is_short() const { return room_ == 0; }
  /// Makes groups drop entries while the budget is exceeded, and does a bounded amount of work.
  /// Each checkpoint calls it. The owner calls it regularly too, for the sake of idle groups.
  void enforce();

  /// The bytes that are kept at the moment.
  std::uint64_t bytes() const { return ordinary_.bytes + for_snapshots_.bytes; }
  /// How often a group had to drop entries that a member needed.
  std::uint64_t overflows() const { return overflows_; }

  /// Replaces the share of a group. Bytes that are kept `for_snapshot` are limited only by the room
  /// on the disc.
  void count(Share& share, Group& group, std::uint64_t bytes, bool for_snapshot);
  void remove(Share& share);

 private:
  struct Pool {
    Shares shares;
    std::uint64_t bytes{0};
  };

  Pool* overfull_pool();

  const std::uint64_t bytes_max_;
  std::uint64_t room_{std::numeric_limits<std::uint64_t>::max()};
  Pool ordinary_, for_snapshots_;
  std::uint64_t overflows_{0};
};

}  // namespace warren::replica
