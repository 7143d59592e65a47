#pragma once
// Tells why publishers wait: the method `publisher_waits`, the columns of a connection, and
// `explain connection`.

#include <boost/json.hpp>
#include <functional>
#include <vector>

#include "node/control/admin.h"
#include "node/stats/queue_reasons.h"

namespace warren::server {

/// Sets `wait_reason` and `wait_text`, which are empty if the client has not waited lately.
void add_wait_columns(const broker::Client& client, boost::json::object& row);

/// Asks all nodes for the waiting publishers of the call's virtual host, and then calls `then`,
/// unless the call has ended. A node that is silent is left out.
void gather_waits(const AdminCall& call,
                  std::function<void(const AdminCall&, std::vector<WaitFacts>)> then);

/// Explains the connection that `subject` names, on whichever node it is.
void explain_connection(AdminCall& call);

void add_wait_methods(AdminTable& table);

}  // namespace warren::server
