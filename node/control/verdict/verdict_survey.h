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

/// Finds the cases of `queue_unavailable`, given the result of cluster_status. Queues from
/// `first_new_queue` on may still elect their first leader. `then` also runs if the app stops.
void find_unavailable_queues(const AdminCall& call, const boost::json::object& status,
                             metadata::QueueUid first_new_queue,
                             std::function<void(const metadata::QueueDef&)> each,
                             std::function<void()> then);

void add_verdict_methods(AdminTable& table);

}  // namespace warren::server
