#pragma once
// Exchanges vitals with the other nodes, has them judged, and orders this node's leaderships away
// while it is demoted or its disc stalls. Pure. Owner: the replica node.

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/log.h"
#include "cluster/replica/health/finding.h"
#include "cluster/replica/health/health_options.h"

namespace warren::storage {
class Committer;
}

namespace warren::replica {

class HealthMonitor {
 public:
  using MayLead = std::function<bool(raft::NodeId)>;
  /// A frame goes ahead of all others, or with the traffic of a ProbePath.
  enum class Route : std::uint8_t { ahead, queues, metadata };
  struct PeerState {
    raft::NodeId node{};
    std::uint64_t incarnation{0};
    bool is_heard{false};
  };
  struct Node {
    raft::NodeId self{};
    bool has_disc{true};
    Millis stall_ms{0};  ///< as ReplicaOptions::stall_transfer_ms
    Millis hung_ms{0};   ///< as ReplicaOptions::stall_step_down_ms
  };
  struct Links {
    Node node;
    const HealthOptions& options;
    const std::uint64_t& cluster;
    const Clock& clock;
    Logger& log;
    const storage::Committer& committer;
    /// In the order of their ids.
    std::function<std::vector<PeerState>()> peers;
    /// The peer's longest_sync_ms(), which its heartbeats carry.
    std::function<Millis(raft::NodeId)> disc_ms;
    std::function<void(raft::NodeId, std::string, Route)> send;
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
  /// As SyncTimes::longest_ms, for this node.
  Millis longest_sync_ms() const;
  /// Whether this node's current sync has waited so long that leaderships may soon be handed over.
  bool disc_stalls() const;
  /// Whether a sync of the node has lately stalled for so long that it gave leaderships away.
  bool has_stalled(raft::NodeId node) const;
  /// Whether the node's disc may stall for the same reason as another one, whose sync has waited
  /// for `waited_ms`. At first any recent stall counts, and later only one that goes on.
  bool shares_stall(raft::NodeId node, Millis waited_ms) const;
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
  void follow_peers(Millis now);
  void measure(Millis now);
  void exchange(Millis now);
  void judge(Millis now);
  void yield_leaderships(Millis now);

  const Links links_;
  const std::unique_ptr<State> state_;
};

}  // namespace warren::replica
