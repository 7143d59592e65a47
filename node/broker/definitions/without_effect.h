#pragma once
// What operators ask for in policies and parameters that this release keeps and does not do. Pure.

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/metadata/catalogue.h"

namespace warren::broker {

/// What this release lacks for parameters of that component; "" when nothing, or when it is
/// unknown.
std::string_view missing_for(std::string_view component);

/// A line for people about each such policy and parameter; of many only the first, and how many
/// more there are.
std::vector<std::string> without_effect(std::span<const metadata::Command> commands);

}  // namespace warren::broker
