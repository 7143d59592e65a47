#pragma once
// Gathers the facts for the verdict from all members. Owner: the loop's thread.

#include <boost/json.hpp>
#include <functional>

#include "node/control/admin.h"

namespace warren::server {

/// Calls `then` with the result of cluster_status and with the verdict. The call's arguments are
/// those of the method `verdict`. It also works while the app is stopped.
void gather_verdict(
    const AdminCall& call,
    std::function<void(boost::json::object status, boost::json::object verdict)> then);

void add_verdict_methods(AdminTable& table);

}  // namespace warren::server
