#pragma once
// Counts the problems of queues, shovels, links, limits and nodes, with a few examples of each
// kind. Owner: the loop's thread.

#include <boost/json.hpp>
#include <functional>

#include "node/control/admin.h"

namespace warren::server {

/// Asks all members at once, and calls `then` with the rows of list_problems, also if the app has
/// stopped meanwhile. The call's arguments `vhosts` and `objects_only` limit the survey.
///
/// A verdict also gets the queues that grow. The header of the page asks for one every few seconds,
/// so with thousands of queues, `for_verdict` accepts a recent survey of them.
void survey_problems(const AdminCall& call, bool for_verdict,
                     std::function<void(boost::json::array)> then);

}  // namespace warren::server
