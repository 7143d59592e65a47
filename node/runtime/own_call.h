#pragma once
// Calls a control method of this node from within the node.

#include <string>

#include "node/cluster_access/cluster_access.h"

namespace warren::server {

class Node;

/// `reply` is called once, in a later turn. The method is asked to end within `limit`, and the call
/// fails after twice that time.
void call_own_node(Node& node, const std::string& method, cluster_access::Body request,
                   Millis limit, cluster_access::Reply reply);

}  // namespace warren::server
