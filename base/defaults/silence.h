#pragma once
// The defaults of the failure timers that both the cluster and the queues use.

#include <cstdint>

namespace warren::defaults {

inline constexpr std::int64_t kFsyncDeadlineMs = 2'000;
inline constexpr std::int64_t kSuspectMaxMs = 3'000;
inline constexpr std::int64_t kNetTicktimeS = 60;

}  // namespace warren::defaults
