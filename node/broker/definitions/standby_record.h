#pragma once
// The global parameters in which a primary and its standby record facts about each other. They are
// neither exported, imported nor copied.

#include <string_view>

namespace warren::broker {

inline constexpr std::string_view kStandbyRecordPrefix = "warren_standby_";

constexpr bool is_standby_record(std::string_view name) {
  return name.starts_with(kStandbyRecordPrefix);
}

}  // namespace warren::broker
