#pragma once
// The lines of `explain stop` about zones, the witness, and the losses that the cluster survives.
// Pure.

#include <boost/json.hpp>
#include <string>
#include <vector>

namespace warren::server {

/// Returns the lines for the stop of `node`, each with a newline before it. `status` is the result
/// of cluster_status.
std::vector<std::string> layout_notes(const boost::json::object& status, const std::string& node);

}  // namespace warren::server
