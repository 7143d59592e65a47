#pragma once
// The compatibility level as a node sees it: the cluster's, or the configured one until the node
// has a cluster.

#include <vector>

#include "cluster/metadata/catalogue.h"

namespace warren::server {

class Node;

metadata::CompatLevel compat_level(const Node& node);
/// The version of RabbitMQ that the node reports.
const char* compatible_version(const Node& node);
/// Gives the configured level to the cluster that `introduction` founds, if it founds one.
std::vector<metadata::Command> with_configured_level(const Node& node,
                                                     std::vector<metadata::Command> introduction);

}  // namespace warren::server
