#pragma once
// The summary that a node gives of itself to the other members, and the facts that go into it.
// Owner: the loop's thread.

#include <boost/json.hpp>
#include <cstddef>
#include <string>
#include <string_view>

namespace warren::server {

class App;
class Node;

/// The summary that the other members ask for, and that cluster_status shows.
boost::json::object node_brief_of(Node& node);
/// Adds the state of the link to each peer, which the members' regular exchange does not need.
boost::json::object node_brief_with_links(Node& node);
/// The value that a member gave under that name, in its brief or another answer; null when it gave
/// none.
inline const boost::json::value* said_in(const boost::json::value* answer, std::string_view name) {
  return answer == nullptr || !answer->is_object() ? nullptr
                                                   : answer->get_object().if_contains(name);
}
/// One object per listener, with protocol and purpose.
boost::json::array listeners_json(const Node& node);
/// One object per active alarm.
boost::json::array alarms_json(Node& node);
/// The number of files that this process has open.
std::size_t open_files();
/// Explains why the metadata or a quorum queue would lose its majority if this node stopped; empty
/// if none would.
std::string quorum_critical_text(const Node& node, const App& app);

}  // namespace warren::server
