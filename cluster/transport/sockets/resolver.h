#pragma once
// Reverse look-ups and this host's own addresses. Owner: cluster/transport; any thread.

#include <string>

#include "base/net/resolver.h"
#include "base/result.h"

namespace warren::transport {

using net::resolve_host;
using net::Workers;

/// The first name of a numeric address, by the system's reverse look-up. Blocks. Errors: not_found.
Result<std::string> name_of_address(const std::string& address);

/// True for addresses of one of this host's own interfaces.
bool is_own_address(const std::string& address);

}  // namespace warren::transport
