#pragma once
// The type of a feature flag, without its values. Headers include this file and not
// feature_list.h, so that a new flag recompiles only the sources that name a flag.

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace warren {

enum class Feature : std::uint8_t;

/// The name under which the flag is stored, sent and shown.
std::string_view feature_name(Feature feature);

/// Whether the flag is among these names, which may include the flags of other releases.
bool has_feature(std::span<const std::string> names, Feature feature);

}  // namespace warren
