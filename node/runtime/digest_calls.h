#pragma once
// Connects the comparison of copies to a running broker, and carries its requests in the control
// method `copy_digests`. Owner: the loop's thread.

#include <boost/json/object.hpp>
#include <functional>
#include <memory>

#include "node/queues/logs/comparison_host.h"

namespace warren::server {

class Node;

/// The host runs until the broker stops or `owner` expires. Requires: the broker runs, and the node
/// outlives `owner`.
std::shared_ptr<queue_logs::ComparisonHost> make_comparison_host(Node& node,
                                                                 std::weak_ptr<void> owner);

/// Answers `copy_digests`. The fields hold the lists of queue_logs::DigestRequest: "queues", which
/// is the only list itself, gives "digests"; "entries" gives "contents"; "queue_ranges" and
/// "entry_ranges" give "hashes". `done` is not called if the host stops first.
void answer_copy_digests(std::shared_ptr<queue_logs::ComparisonHost> host,
                         const boost::json::object& arguments,
                         std::function<void(boost::json::object)> done);

}  // namespace warren::server
