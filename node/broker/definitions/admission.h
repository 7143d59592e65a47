#pragma once
// The checks that every change of the catalogue passes, whichever entry point it came through: all
// members must understand it, and an export with it must be one that can be imported. Pure.

#include <cstddef>

#include "base/result.h"
#include "cluster/metadata/catalogue.h"

namespace warren::broker {

/// The feature flag of LavinMQ's exchange arguments, and of policy keys that earlier releases lack.
inline constexpr const char* kExtendedArgumentsFlag = "extended_arguments";

/// The most bytes in the value of one parameter, or in the arguments of one object.
inline constexpr std::size_t kObjectBytesMax = 10'000'000;

/// Errors: invalid_argument, naming the limit or the feature flag.
Result<void> check_admission(const metadata::Command& command,
                             const metadata::Catalogue& catalogue);

}  // namespace warren::broker
