#pragma once
// The control methods that list this node's connections, channels and consumers.

#include <string_view>

#include "node/control/admin.h"

namespace warren::server {

void list_connections(AdminCall& call);
/// Lists the connections whose protocol's name begins with `family`, or whose label it is, with
/// that protocol's own columns. Requires: `family` is a constant.
void list_connections_of(AdminCall& call, std::string_view family);
void list_channels(AdminCall& call);
void list_consumers(AdminCall& call);

}  // namespace warren::server
