#pragma once
// Reports where the memory of this node is: by part, by use of the budget, and by client.

#include <boost/json.hpp>
#include <functional>

#include "node/control/admin.h"

namespace warren::server {

/// Measures in slices, and calls `then` with the result of the method `memory_breakdown`, unless
/// the call has ended. `cause` names the work in LongTurns. Requires: the app runs.
void report_memory(const AdminCall& call, const char* cause,
                   std::function<void(const AdminCall&, boost::json::object)> then);

}  // namespace warren::server
