#pragma once
// Finds the settings in policies and parameters that this release stores but does not act on. Pure.

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/metadata/catalogue.h"

namespace warren::broker {

/// Names the feature that this release lacks for parameters of `component`; empty if none, or if
/// the component is unknown.
std::string_view missing_for(std::string_view component);

/// Returns a warning for each such policy and parameter. If there are many, only the first are
/// listed, with a count of the rest.
std::vector<std::string> without_effect(std::span<const metadata::Command> commands);

}  // namespace warren::broker
