#pragma once
// Compares a standby with its primary, to tell whether it can take the primary's place. Pure.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "node/standby/link/site_env.h"

namespace warren::standby {

/// Sums up the nodes of a cluster. A row has `name`, `plugins`, `listeners` and `alarms`, and for a
/// disc node `stored_bytes` and `free_bytes`. A node that has not answered has only a `name`.
json::object cluster_profile(const json::array& nodes);

struct Comparison {
  metadata::CompatLevel level{metadata::CompatLevel::v3_10};
  std::optional<metadata::CompatLevel> primary_level{};
  json::object own{}, primary{};  ///< profiles; empty while they are unknown
  bool has_complete_copy{false};
  bool knows_lag{true};
  bool knows_members{true};  ///< of the primary
};

/// The field `fitness` of `standby status`.
json::object fitness_report(const Comparison& comparison);

}  // namespace warren::standby
