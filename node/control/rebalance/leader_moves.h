#pragma once
// Carries out a plan of leadership transfers, a window at a time. Owner: the loop's thread.

#include <cstddef>
#include <functional>
#include <vector>

#include "cluster/placement/placement.h"
#include "node/control/admin.h"

namespace warren::server {

/// Calls `then` with the number of leaders that did not move. It is not called if the caller has
/// gone or the app has stopped.
void move_leaders(const AdminCall& call, std::vector<broker::LeadMove> moves,
                  std::function<void(std::size_t failed)> then);

}  // namespace warren::server
