#pragma once
// Brings a node back into its cluster as a new member when its identity has become unusable: its
// store is damaged, or the cluster has removed it. The old store is always kept aside. Pure.

#include <functional>
#include <string>

#include "base/clock.h"
#include "base/result.h"
#include "cluster/membership/operations.h"

namespace warren::membership {

/// Owner: the node's loop. Requires that `env` and `operations` live longer.
class Rejoin {
 public:
  using Finished = std::function<void(Result<void>)>;

  /// Without `returns_after_removal`, a removed node stays outside until `force_boot` or a reset.
  /// `returns_as_ram_node` makes an exception for a RAM node. A node that has ended amid its own
  /// replacement always completes it.
  Rejoin(OperationsEnv& env, Operations& operations, bool returns_after_removal,
         bool returns_as_ram_node = false)
      : env_(env),
        operations_(operations),
        returns_after_removal_(returns_after_removal),
        returns_as_ram_node_(returns_as_ram_node) {}

  /// Replaces this member, whose store cannot be opened. Waits for as long as the other members
  /// are unavailable. Requires: the app is stopped. Errors: `damage`, with the obstacle and advice.
  void after_damage(const Error& damage, const Finished& done);

  /// Joins again if a member has refused this node's start because the node was removed.
  /// Requires: the app is stopped. Errors: `refusal` if the node may not return, or the join's.
  void after_refusal(const Error& refusal, const Finished& done);

  /// Call at least once a second while the app starts or runs. A node that was removed while no
  /// member could tell it never hears a leader. `restart` must then start the app again.
  /// With `expects_removal`, that also happens to a node that may not return, whose start then
  /// fails with advice.
  void tick(Millis now, bool hears_leader, bool expects_removal,
            const std::function<void()>& restart);

 private:
  bool may_return() const {
    return returns_after_removal_ || (returns_as_ram_node_ && env_.state().ram);
  }
  /// The node has asked its cluster for a new identity, and has not learnt the answer.
  bool awaits_admission() const {
    return !env_.state().joining_as.empty() &&
           env_.state().joining_cluster == env_.state().cluster_id;
  }
  std::string member_to_return_through(const std::vector<PeerAnswer>& answers) const;
  void try_rebuild(const Error& damage, const Finished& done);
  void retry(const std::function<void()>& attempt, const Finished& done);

  OperationsEnv& env_;
  Operations& operations_;
  bool returns_after_removal_;
  bool returns_as_ram_node_;
  Millis ask_at_{0};  ///< 0 while a leader is heard
  bool asking_{false};
};

}  // namespace warren::membership
