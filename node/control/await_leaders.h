#pragma once
// Lists of queues wait for elections: a queue that is new, or whose leader has just gone, is not
// down.

#include <functional>
#include <vector>

#include "cluster/metadata/types.h"

namespace warren::server {

class Node;

/// Calls `then` when the queues that have been without a leader for less than a second have one,
/// a second later at the latest; at once when there are none, or thousands.
void await_leaders(Node& node, std::function<void()> then);

/// The same of these queues, however long they have had none.
void await_leaders(Node& node, std::vector<metadata::QueueUid> awaited, std::function<void()> then);

}  // namespace warren::server
