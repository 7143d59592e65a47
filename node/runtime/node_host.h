#pragma once
// Connects the decisions of cluster/lifecycle to this process: its app, its state file and its
// streams. It forwards calls and decides nothing. Owner: the cluster service, on the loop's thread.

#include <memory>

#include "cluster/lifecycle/host.h"

namespace warren::server {

class ClusterService;
class Node;

std::unique_ptr<lifecycle::Host> make_node_host(Node& node, ClusterService& cluster);

}  // namespace warren::server
