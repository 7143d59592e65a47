#pragma once
// The control methods that list the timeline, and the one through which the members exchange it.

#include <optional>
#include <string>

#include "node/control/admin.h"

namespace warren::server {

void add_timeline_methods(AdminTable& table);

/// The time of the member's last orderly stop, unless it has been back since.
std::optional<Millis> orderly_stop_of(const Node& node, const std::string& member);

}  // namespace warren::server
