#pragma once
// Decides which nodes hold a queue's replicas, and which change comes next. The caller supplies the
// wanted number of replicas and the state of the disc nodes. Pure.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cluster/metadata/types.h"

namespace warren::queue_logs {

/// A disc node, as a candidate for a replica of one queue.
struct CopyPlace {
  std::uint64_t node{0};
  std::size_t copies{0};  ///< replicas of all queues on this node
  bool away{false};       ///< the node does not respond, or is in maintenance
  bool lost{false};       ///< absent for so long that its replicas are rebuilt elsewhere
  bool named{false};      ///< the queue's policy names the node
  std::string zone{};     ///< "" = the node shares its zone with no other node
  bool is_being_emptied{false};
  bool is_short{false};  ///< its disc is near its limit
  bool has_room{true};   ///< if false, the node is no candidate for a new replica
  double disc_use{0};    ///< the share of its capacity that would be in use; 0 for a small queue
  /// The largest replica that a queue's leader may add here without waiting for the planner.
  std::uint64_t unplanned_bytes{UINT64_MAX};
  std::uint64_t room{UINT64_MAX};  ///< free bytes
  bool stops{false};               ///< the node has announced its stop, and still runs
  bool may_stay_away{false};       ///< it is down or stops, and no prompt return is expected
};

struct CopyPlan {
  std::uint32_t copies{0};  ///< the wanted number, if there are enough nodes
  std::vector<CopyPlace> places;
};

/// The nodes that gain and lose a replica; 0 means none. If both are set, one replica replaces the
/// other.
struct CopyChange {
  std::uint64_t add{0}, remove{0};
  std::uint64_t lead{0};  ///< first transfer leadership here, so that the leader's replica can go
  bool operator==(const CopyChange&) const = default;
};

/// Returns the nodes that could take another replica, best first. Nodes that respond are preferred,
/// then nodes that are not being emptied, then nodes that the policy names, then nodes in the zone
/// with the fewest of the queue's replicas, then nodes with space, then nodes with few replicas.
std::vector<CopyPlace> free_places(const metadata::QueueDef& def, const CopyPlan& plan);

/// Returns the founding members of a new queue's group, with its home node first. An absent node is
/// included as long as the others form a majority; otherwise one replica would decide alone until
/// that node returns. `cluster_goes_on` says that the metadata has a majority without the
/// unresponsive nodes; if not, the declaration completes only when some of them are back. Requires:
/// `def` lists the replica on its home node.
std::vector<std::uint64_t> first_copies(const metadata::QueueDef& def, const CopyPlan& plan,
                                        bool cluster_goes_on);

/// Returns the next step towards the plan, or nothing if the plan is met or must wait for a node.
/// The replica of `leader`, which is the calling node, is kept unless it is one of two and a policy
/// names the other.
std::optional<CopyChange> next_change(const metadata::QueueDef& def, const CopyPlan& plan,
                                      std::uint64_t leader);

/// Returns a move that spreads the replicas more evenly over the zones, or nothing. No replica
/// moves while one is on an absent node. Requires: next_change() returns nothing.
std::optional<CopyChange> zone_change(const metadata::QueueDef& def, const CopyPlan& plan,
                                      std::uint64_t leader);

/// If the stop of a node would leave at most half of the replicas in service, returns a change that
/// gives the queue one on another node. It replaces only a replica whose node may stay away, so an
/// ordinary restart moves nothing. `bytes` is the size of a replica.
std::optional<CopyChange> change_before_stop(const metadata::QueueDef& def, CopyPlan plan,
                                             std::uint64_t leader, std::uint64_t bytes);

/// Whether the next step is too urgent to wait until every replica is a voter. That is so if a
/// replica is on a lost node, or if one is on an absent node while a responding node could take a
/// missing replica.
bool cannot_wait(const metadata::QueueDef& def, const CopyPlan& plan);

}  // namespace warren::queue_logs
