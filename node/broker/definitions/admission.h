#pragma once
// The checks that every change of the catalogue passes, whichever entry point it came through: an
// export with it must be one that can be imported. Pure.

#include <cstddef>
#include <string_view>

#include "base/result.h"
#include "cluster/metadata/catalogue.h"

namespace warren::broker {

/// The most bytes in the value of one parameter, or in the arguments of one object.
inline constexpr std::size_t kObjectBytesMax = 10'000'000;

/// Errors: unavailable, on a standby and on any other cluster that serves no clients.
Result<void> check_primary(const metadata::Catalogue& catalogue);

/// Whether a parameter describes the cluster itself. A standby keeps its own values of these.
bool is_local_parameter(std::string_view vhost, std::string_view name);

/// Errors: invalid_argument, naming the limit; those of check_primary() for a change of the
/// definitions.
Result<void> check_admission(const metadata::Command& command,
                             const metadata::Catalogue& catalogue);

}  // namespace warren::broker
