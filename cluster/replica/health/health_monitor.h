#pragma once
// Exchanges vitals with the other nodes, has them judged, and orders this node's leaderships away
// while it is demoted or its disc stalls. Pure. Owner: the replica node.

#include <cstddef>
#include <functional>
#include <memory>
#include <string_view>
#include <vector>

#include "base/log.h"
#include "cluster/replica/health/finding.h"

namespace warren::storage {
class Committer;
}

namespace warren::replica {

class PeerTable;
class SharedGroups;
class Transport;
struct ReplicaOptions;

class HealthMonitor {
 public:
  using MayLead = std::function<bool(raft::NodeId)>;
  struct Links {
    const ReplicaOptions& options;
    const Clock& clock;
    Logger& log;
    Transport& transport;
    PeerTable& peers;
    const SharedGroups& shared;
    const storage::Committer& committer;
    /// Makes a small synced write, and calls its argument when that is durable.
    std::function<void(std::function<void()>)> sync;
    /// Gives the order that HandOver describes. Returns false if it concerns no group.
    std::function<bool(const MayLead&, Millis until, bool insists)> hand_over;
  };

  explicit HealthMonitor(Links links);
  ~HealthMonitor();

  /// The sick nodes and links of the whole cluster as this node sees them, with at most one finding
  /// for each.
  std::vector<Finding> findings() const;
  /// Whether the node should lead nothing, by this node's judgement or by its own.
  bool is_demoted(raft::NodeId node) const;
  /// Whether a sync of the node has lately stalled for so long that it gave leaderships away.
  bool has_stalled(raft::NodeId node) const;
  /// Whether recent syncs of `peer` took `limit_ms`, and at least twice as long as those of this
  /// node. On shared storage all discs are slow together, and none has failed.
  bool has_failed_disc(raft::NodeId peer, Millis limit_ms) const;

  /// Says whether this node would keep leaderships that a demoted node gave to it.
  void set_available(bool is_available);

  /// Call every 20 ms.
  void tick();
  /// Call with every frame. Returns true if it was a valid health frame.
  bool on_frame(raft::NodeId peer, std::string_view bytes);

 private:
  struct State;

  void watch_stall(Millis now);
  void measure(Millis now);
  void exchange(Millis now);
  void judge(Millis now);
  void yield_leaderships(Millis now);

  const Links links_;
  const std::unique_ptr<State> state_;
};

}  // namespace warren::replica
