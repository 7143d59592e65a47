#pragma once
// The rules for log entries that were written before their cluster had enabled the feature flags
// of release 0.8.0. A refused command skips the commands behind it, so the replay of such an entry
// must refuse exactly what its first application refused. Pure.

#include <string_view>
#include <vector>

#include "base/result.h"
#include "cluster/metadata/types.h"

namespace warren::metadata {

/// The arguments in which the declaration of an existing queue may differ from that queue.
std::vector<std::string_view> uncompared_arguments(const ClusterDef& cluster);

/// Errors: conflict, if the cluster's flags do not allow the level that it has chosen.
Result<void> check_chosen_level(const ClusterDef& cluster);

}  // namespace warren::metadata
