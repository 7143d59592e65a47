#pragma once
// The summary that a node gives of itself to the other members, and the facts that go into it.
// Owner: the loop's thread.

#include <boost/json.hpp>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "cluster/membership/node_brief.h"

namespace warren::transport {
struct CallAnswer;
}

namespace warren::server {

class Node;

/// The summary that the other members ask for, and that cluster_status shows.
membership::NodeBrief node_brief_of(Node& node);
/// Adds the state of the link to each peer, which the members' regular exchange does not need.
membership::NodeBrief node_brief_with_links(Node& node);
/// The brief in an answer to the call node_brief; nothing if the call failed.
std::optional<membership::NodeBrief> brief_in(const Result<transport::CallAnswer>& answer);
/// One object per listener, with protocol and purpose.
boost::json::array listeners_json(const Node& node);
/// One object per active alarm.
boost::json::array alarms_json(Node& node);
/// The number of files that this process has open.
std::size_t open_files();

}  // namespace warren::server
