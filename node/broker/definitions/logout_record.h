#pragma once
// The global parameters that name the ended sessions of the management page, and others in which
// the cluster keeps its own state.

#include <string_view>

#include "cluster/metadata/balancing_record.h"

namespace warren::broker {

inline constexpr std::string_view kLogoutRecordPrefix = "warren_logout_";

constexpr bool is_logout_record(std::string_view name) {
  return name.starts_with(kLogoutRecordPrefix);
}

/// Such a parameter is not listed, exported or copied to a standby, and causes no event.
constexpr bool is_hidden_record(std::string_view name) {
  return is_logout_record(name) || name.starts_with("warren_state_") ||
         metadata::is_balancing_record(name);
}

}  // namespace warren::broker
