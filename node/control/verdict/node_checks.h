#pragma once
// The checks that the table of conditions makes on the facts about one node. Each line is a case.
// Pure.

#include <string>
#include <vector>

#include "node/runtime/node_facts.h"

namespace warren::server::node_checks {

using Lines = std::vector<std::string>;

Lines expired_certificates(const NodeFacts& node);
Lines expiring_certificates(const NodeFacts& node);
Lines missing_lists(const NodeFacts& node);
Lines unused_lists(const NodeFacts& node);
Lines expiring_lists(const NodeFacts& node);
Lines few_inodes(const NodeFacts& node);
Lines few_descriptors(const NodeFacts& node);
Lines stores_to_export(const NodeFacts& node);
Lines differing_settings(const NodeFacts& node);
Lines unapplied_definitions(const NodeFacts& node);

}  // namespace warren::server::node_checks
