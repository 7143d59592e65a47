#pragma once
// One node's part of `repair_queue --all`. Owner: the loop's thread.

#include <boost/json.hpp>
#include <functional>
#include <vector>

#include "node/control/admin.h"

namespace warren::server {

using LossRows = std::vector<boost::json::object>;

/// Gives the rows of the damaged queues about which this node decides. Without the argument
/// `tokens` nothing is changed, and a row has the token of its queue unless the queue cannot go on.
/// With `tokens`, an object from queue names to tokens, those queues are repaired. `done` is not
/// called if the call has ended meanwhile.
void run_local_repairs(const AdminCall& call, std::function<void(LossRows)> done);

}  // namespace warren::server
