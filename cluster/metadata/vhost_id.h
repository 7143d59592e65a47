#pragma once
// Gives a virtual host its id when a node proposes it. Pure.

#include <cstdint>
#include <variant>

#include "base/clock.h"
#include "base/feature_list.h"
#include "cluster/metadata/catalogue.h"

namespace warren::metadata {

/// The id is the time of the proposal, because it only has to differ from the ids of deleted hosts
/// of the same name. A host that exists keeps its id.
inline void propose_vhost_id(Command& command, const Catalogue& catalogue, Millis wall_ms) {
  if (auto* put = std::get_if<PutVhost>(&command))
    put->def.id = catalogue.has_flag(Feature::vhost_ids) ? static_cast<std::uint64_t>(wall_ms) : 0;
}

}  // namespace warren::metadata
