#pragma once
// Quorum leases on the catalogue. A node that holds a lease has applied every change whose wait()
// has ended on any node. The README gives the argument. Pure. Owner: the loop's thread.

#include <deque>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/metadata/leases/lease_holder.h"
#include "cluster/raft/core.h"

namespace warren::metadata {

class Leases {
 public:
  struct Links {
    const Clock& clock;  ///< must not return a cached time
    /// The metadata group on this node; null while there is none.
    std::function<const raft::Core*()> core;
    /// A frame to a peer that is not up is dropped.
    std::function<void(raft::NodeId to, std::string frame)> send;
    /// The nodes that may serve clients.
    std::function<std::vector<raft::NodeId>()> holders;
    /// The index that a node has reported to the fence as applied.
    std::function<raft::Index(raft::NodeId)> applied_by;
  };

  Leases(raft::NodeId self, std::uint64_t incarnation, Links links);

  /// Begins to request and to give grants. Requires: this node has applied everything that was
  /// committed before its process started.
  void start() {
    is_running_ = true;
    lapsed_at_ = 0;
  }
  /// Gives up the lease, and ends all waits.
  void stop();
  /// Call at the end of each turn, and every 20 ms while the cluster has other nodes.
  void turn();
  /// Returns false if the bytes are no lease frame.
  bool on_frame(raft::NodeId from, std::string_view bytes);

  /// Calls `done` when no node can hold a lease without having applied `index`. That takes little
  /// more than kLeaseMaxMs from `committed_at`, at which time `index` was known to be committed.
  void wait(raft::Index index, Millis committed_at, std::function<void()> done);
  bool idle() const { return waiting_.empty(); }

  bool is_held() const { return is_alone_ || holder_.has_majority(links_.clock.steady_ms()); }
  /// Whether the voters that have given this node no grant are too few to commit a change.
  bool blocks_majority() const;
  /// The time since turn() found that the lease had ended; 0 while it is held.
  Millis lapsed_ms() const;
  /// Whether this node has heard of a committed entry that it has not applied.
  bool knows_newer() const;

 private:
  struct Granted {
    raft::Index commit;
    Millis until;
  };
  /// A membership under which a node that has not applied `replaced_at` may still hold a lease.
  struct FormerConfig {
    raft::KeptConfig config;  ///< empty if this node has skipped it
    raft::Index replaced_at;
    Millis until;
  };
  struct Waiter {
    raft::Index index;
    Millis until;
    std::function<void()> done;
  };

  bool observe(Millis now);
  void request(bool wants_grants, Millis now);
  LeaseFrame grant(raft::NodeId holder, const LeaseFrame& request, Millis now);
  LeaseFrame report(LeaseFrame::Kind kind, Millis now);
  raft::Index applied_by(raft::NodeId node) const;
  raft::Index floor_of(raft::NodeId holder, const raft::Config& config) const;
  void end_waits(Millis now);

  const raft::NodeId self_;
  const std::uint64_t incarnation_;
  Links links_;
  const Millis forgotten_until_;  ///< grants of the previous process may be in use until then
  bool is_running_{false};
  bool is_alone_{false};
  bool has_news_{false};  ///< the holder needs an update
  LogState log_;
  raft::KeptConfig config_;  ///< in force at log_.applied
  raft::Index config_index_{0};
  std::deque<FormerConfig> former_configs_;
  LeaseHolder holder_;
  Millis renew_at_{0}, ask_at_{0}, lapsed_at_{0};
  std::map<raft::NodeId, std::deque<Granted>> granted_;  ///< by holder, oldest first
  std::map<raft::NodeId, LeaseFrame> reports_;           ///< the newest frame of each node
  std::deque<Waiter> waiting_;
};

}  // namespace warren::metadata
