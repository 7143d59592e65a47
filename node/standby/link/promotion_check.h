#pragma once
// Before a promotion without --force, asks every known node of the primary for a sign of life.
// Pure.

#include <set>
#include <string>

#include "node/standby/link/peer_search.h"

namespace warren::standby {

/// Owner: the site driver of a standby's leader.
class PromotionCheck {
 public:
  /// A primary that has not answered after this time counts as lost.
  static constexpr Millis kWaitMs = 2000;

  explicit PromotionCheck(SiteEnv& env);

  /// Returns whether the primary counts as lost yet. `link_answered_until` is as in Follower.
  /// Errors: conflict, if the primary may still serve clients.
  Result<bool> tick(Millis link_answered_until);

 private:
  SiteEnv& env_;
  const Millis began_;
  PeerSearch search_;
  std::set<std::string> failed_addresses_;
  std::string rejecting_address_;  ///< of a node that has another credential
};

}  // namespace warren::standby
