#pragma once
// The result of cluster_status, for the control methods that build on it. Owner: the loop's thread.

#include <boost/json.hpp>
#include <functional>

#include "node/control/admin.h"

namespace warren::server {

/// Asks all members, and calls `then` with the result when they have answered or timed out.
void gather_cluster_status(const AdminCall& call, std::function<void(boost::json::object)> then);

}  // namespace warren::server
