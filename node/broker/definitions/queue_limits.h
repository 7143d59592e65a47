#pragma once
// The settings that would remove messages from queues after an import of definitions. A restore
// uses them to foresee what happens to its messages, and to those of live queues. Pure.

#include <boost/json/array.hpp>
#include <vector>

#include "cluster/metadata/catalogue.h"

namespace warren::broker {

/// Has a row for each queue that is inert or has such a setting once `commands` are applied.
/// node/control/control-methods.md describes the rows. Requires: the commands apply to `catalogue`.
boost::json::array preview_limits(const std::vector<metadata::Command>& commands,
                                  const metadata::Catalogue& catalogue);

}  // namespace warren::broker
