#pragma once
// Detects a partial partition: a broken link between two running nodes that both have a majority.
// The clients of one node cannot use the queues that the other leads, and no election resolves
// that. A node therefore hands its leaderships to nodes that can reach more members than it can.

#include <set>
#include <string>

#include "base/clock.h"
#include "cluster/lifecycle/peer_status.h"

namespace warren::lifecycle {

/// The members that this node hears from, including itself.
std::set<std::string> heard_members(const Member& app);

class PartitionWatch {
 public:
  PartitionWatch(Host& host, PeerStatus& status) : host_(host), env_(host.env()), status_(status) {}

  /// Call several times a second.
  void tick();
  /// A comparison from before the stop says nothing about the links after the next start.
  void app_stopped();
  /// Whether this node has missed, in two comparisons in a row, a member that another node reaches.
  /// Balancing and the locators that spread new queues avoid this node meanwhile.
  bool is_cut() const { return cut_; }
  /// Whether other nodes may hand leaderships to this one. It must not be stopping, short of disc
  /// space or recently stalled, or it would hand them back.
  bool is_fit_to_lead() const;

 private:
  void judge(const Host::Answers& briefs);
  void set_missed(std::set<std::string> missed);

  Host& host_;
  membership::OperationsEnv& env_;
  PeerStatus& status_;
  Millis look_at_{0};
  Millis unfit_until_{0};
  std::set<std::string> missed_;  ///< the members that only others heard at the last comparison
  bool asking_{false};
  bool cut_{false};
};

}  // namespace warren::lifecycle
