#pragma once
// Finds the consumers for which the message groups of a queue keep no order.

#include <functional>
#include <string>
#include <vector>

#include "node/control/admin.h"

namespace warren::server {

inline constexpr const char* kUnorderedConsumerKind = "groups_unordered";

/// Names a consumer of a queue with message groups that acknowledges automatically; "" if there is
/// none. The result follows the catalogue, even if the queue has yet to take up a new policy.
std::string unordered_consumer_reason(broker::Broker& broker, const broker::ServedQueue& queue);

/// Asks all nodes for such consumers on the queues of the call's virtual host whose names match
/// `pattern`. `done` gets a line for each queue, and none if the answers take too long.
void find_order_warnings(const AdminCall& call, const std::string& pattern,
                         std::function<void(std::vector<std::string>)> done);

}  // namespace warren::server
