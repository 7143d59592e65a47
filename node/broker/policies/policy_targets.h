#pragma once
// The kinds of objects to which a policy can apply. Pure.

#include <array>
#include <string_view>

namespace warren::broker {

inline constexpr std::array<std::string_view, 6> kPolicyTargets{
    "queues", "classic_queues", "quorum_queues", "streams", "exchanges", "all"};

}  // namespace warren::broker
