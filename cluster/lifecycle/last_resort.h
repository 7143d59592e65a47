#pragma once
// The steps that a node takes when its cluster has no majority or has continued with a different
// history. The node performs a forced start, follows another node's forced start, or abandons its
// store and rejoins.

#include <functional>
#include <string>
#include <vector>

#include "cluster/lifecycle/host.h"
#include "cluster/membership/advice.h"
#include "cluster/membership/duties.h"
#include "cluster/membership/forced_start.h"

namespace warren::lifecycle {

/// This node as it is now, for membership::way_out().
membership::Situation situation_of(const Host& host);

class LastResort {
 public:
  explicit LastResort(Host& host);

  /// Call before the store is opened. Errors: as membership::ForcedStart::before_start.
  void before_start(membership::Done done);
  /// Call at least once a second while the store is open. `started`: the broker has started.
  void tick(bool started);
  /// While `held` is set, the broker is not restarted, because a caller is waiting for its start to
  /// finish.
  void hold(bool held) { held_ = held; }
  /// Call just before the app is destroyed.
  void closed();
  membership::MetadataCopy report() const { return forced_.report(); }

 private:
  membership::MetadataCopy copy() const;
  void remember_copy();
  void end_wait_if_forced();
  bool must_drop_memory() const;
  bool must_give_store_up();
  void restart();

  Host& host_;
  membership::OperationsEnv& env_;
  membership::Operations& operations_;
  membership::ForcedStart forced_;
  membership::MetadataCopy last_copy_;  ///< while the store is closed, ...
  std::string last_copy_of_;            ///< ... for as long as the node has this id
  std::vector<std::string> left_behind_at_start_;
  Millis rejoin_not_before_{0};
  Millis forced_since_{0};
  bool started_{false};
  bool held_{false};
  bool rejoins_{false};  ///< at the next start, as a new member
};

}  // namespace warren::lifecycle
