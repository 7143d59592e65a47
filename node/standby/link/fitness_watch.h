#pragma once
// Keeps the profiles of a standby and of its primary up to date. The primary's is also recorded in
// the catalogue, because it is needed most when the primary is lost. Pure.

#include <memory>

#include "node/standby/link/site_env.h"

namespace warren::standby {

/// Owner: the site driver. Only that of a standby's leader is used.
class FitnessWatch {
 public:
  static constexpr Millis kRefreshMs = 1000;

  explicit FitnessWatch(SiteEnv& env) : env_(env) {}

  void tick();
  void take_primary(const json::object& profile);
  /// The cluster's role or its primary has changed.
  void forget_primary() { primary_.clear(); }
  /// See fitness_report().
  json::object report(bool has_complete_copy, bool knows_lag) const;
  /// The differences and the unknowns, as warnings for a promotion or a switchover.
  json::array warnings() const;

 private:
  SiteEnv& env_;
  json::object own_, primary_;
  Millis refresh_at_{0};
  bool refreshing_{false};
  const std::shared_ptr<char> alive_{std::make_shared<char>()};
};

}  // namespace warren::standby
