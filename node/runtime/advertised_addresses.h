#pragma once
// The addresses at which a node tells clients to find it. They travel in its brief, so that every
// node can name them.

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "cluster/membership/node_brief.h"

namespace warren::lifecycle {
class PeerStatus;
}

namespace warren::server {

class Node;

/// A host and a port for each open listener whose protocol advertises addresses.
membership::NamedValues<membership::NodeBrief::Address> advertised_addresses(const Node& node);
/// Returns a function that looks up the host and the port which a member's last brief gives for a
/// listener. The port is 0 if it gives none. Requires: `peers` outlive the function.
std::function<std::pair<std::string, std::uint16_t>(std::uint64_t member,
                                                    std::string_view listener)>
advertised_by_members(const lifecycle::PeerStatus& peers);

}  // namespace warren::server
