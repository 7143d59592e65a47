#pragma once
// The value of a setting that is `infinity`.

#include <cstdint>
#include <limits>

namespace warren::defaults {

inline constexpr std::int64_t kInfinity = std::numeric_limits<std::int64_t>::max();

/// For a field in which 0 means "no limit" or "never".
constexpr std::int64_t finite_or_zero(std::int64_t value) { return value == kInfinity ? 0 : value; }

}  // namespace warren::defaults
