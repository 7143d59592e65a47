#pragma once
// Makes queue listings wait for elections, so that a queue that is new or has just lost its leader
// is not shown as down.

#include <functional>
#include <vector>

#include "cluster/metadata/types.h"

namespace warren::server {

class Node;

/// Calls `then` when the queues that have been leaderless for less than a second have a leader, or
/// after a second at most. Calls it at once if there are no such queues, or thousands.
void await_leaders(Node& node, std::function<void()> then);

/// Waits likewise for these queues, however long they have been leaderless.
void await_leaders(Node& node, std::vector<metadata::QueueUid> awaited, std::function<void()> then);

}  // namespace warren::server
