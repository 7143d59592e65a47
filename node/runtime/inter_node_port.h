#pragma once
// Derives what the inter-node port needs from a node's settings and state.

#include <cstdint>
#include <string>
#include <vector>

#include "base/log.h"
#include "base/result.h"
#include "cluster/membership/local_state.h"
#include "cluster/transport/calls/control_server.h"
#include "cluster/transport/sockets/node_registry.h"
#include "node/config/node_env.h"
#include "node/config/settings.h"

namespace warren::server {

/// Reads the cookies and the remembered addresses, and creates a cookie if there is none. Blocks.
/// Errors: those of transport::find_cookie().
Result<transport::ControlServerOptions> load_port_options(const config::NodeEnv& env,
                                                          const config::Settings& settings,
                                                          Logger& log);

/// What the tools of this host need to find the node.
transport::NodeEntry registry_entry(const config::Settings& settings, std::uint16_t port,
                                    const transport::Cookie& cookie);

std::vector<std::string> other_member_names(const membership::LocalState& state);

}  // namespace warren::server
