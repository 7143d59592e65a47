#pragma once
// On which nodes a queue has its copies, and what to change next. Pure functions: the node says how
// many copies are wanted and what it knows of the disc nodes.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "cluster/metadata/types.h"

namespace warren::queue_logs {

/// A disc node, as a place for a copy of one queue.
struct CopyPlace {
  std::uint64_t node{0};
  std::size_t copies{0};  ///< that it has of all queues
  bool away{false};       ///< it does not answer, or is in maintenance
  bool lost{false};       ///< away for so long that its copies are made anew elsewhere
  bool named{false};      ///< the queue's policy names it
};

struct CopyPlan {
  std::uint32_t copies{0};  ///< wanted, as far as there are places
  std::vector<CopyPlace> places;
};

/// 0 = none. With both, one copy takes the place of the other.
struct CopyChange {
  std::uint64_t add{0}, remove{0};
  std::uint64_t lead{0};  ///< this copy is to lead first: the one that leads is in the way
  bool operator==(const CopyChange&) const = default;
};

/// Nodes for further copies, the best one first: those that answer, then those that the policy
/// names, then those with the fewest copies.
std::vector<CopyPlace> free_places(const metadata::QueueDef& def, const CopyPlan& plan);

/// The copies with which the group of a new queue is founded, its home first. A node that is away
/// is among them as long as the others are a majority, or one copy would decide alone until it is
/// back. `cluster_goes_on`: the metadata have a majority without the nodes that do not answer; else
/// the queue is declared only when some of them are back. Requires: `def` has the copy of its home.
std::vector<std::uint64_t> first_copies(const metadata::QueueDef& def, const CopyPlan& plan,
                                        bool cluster_goes_on);

/// The next step towards the plan; nothing when all is as wanted, or when it must wait for a node.
/// The copy of `leader`, who asks, stays, unless it is one of two and a policy names the other.
std::optional<CopyChange> next_change(const metadata::QueueDef& def, const CopyPlan& plan,
                                      std::uint64_t leader);

/// The next step must not wait until every copy has its vote. A copy is on a node that is lost; or
/// on one that is away, while another that answers could have a copy that is missing.
bool cannot_wait(const metadata::QueueDef& def, const CopyPlan& plan);

/// Some node has so many more copies than another that moving some pays.
bool is_uneven(const std::vector<CopyPlace>& places);

/// How many copies each node may move at a time, before it sees what became of them.
std::size_t moves_at_once(const std::vector<CopyPlace>& places);

/// The copy whose move to another node evens them out; nothing when they are nearly even.
/// Requires: next_change() has nothing to say.
std::optional<CopyChange> evening_change(const metadata::QueueDef& def, const CopyPlan& plan,
                                         std::uint64_t leader);

}  // namespace warren::queue_logs
