#pragma once
// The names of the global parameters in which cluster/balancing keeps its controls. They belong to
// one cluster, so they are neither exported nor copied to a standby.

#include <string_view>

namespace warren::metadata {

inline constexpr std::string_view kBalancingRecordPrefix = "warren_balancing_";

constexpr bool is_balancing_record(std::string_view name) {
  return name.starts_with(kBalancingRecordPrefix);
}

}  // namespace warren::metadata
