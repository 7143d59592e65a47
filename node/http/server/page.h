#pragma once
// The management page: files that were made when the node was built (node/page). No outside resources.

#include "node/http/protocol/message.h"

#include <optional>

namespace warren::http {

/// The page or a file of it; nothing when the request is for something else.
/// `connect_sources` lists what the page may connect to besides its node, each after a space.
std::optional<Response> page_response(const Request& request, const std::string& connect_sources = {});

}  // namespace warren::http
