#pragma once
// Edits the lists of a definitions document. Pure.

#include <array>
#include <boost/json/value.hpp>
#include <functional>
#include <string>
#include <string_view>

namespace warren::backup {

/// The lists whose objects belong to a vhost. The first one holds the vhosts themselves.
inline constexpr std::array<std::string_view, 8> kVhostLists{
    "vhosts",   "permissions", "topic_permissions", "parameters",
    "policies", "queues",      "exchanges",         "bindings"};

/// The field of such an object that names its vhost.
inline std::string_view vhost_key(std::string_view list) {
  return list == "vhosts" ? "name" : "vhost";
}

/// Removes the objects of `list` that `keep` rejects, and returns them.
boost::json::array keep_in_list(boost::json::value& document, std::string_view list,
                                const std::function<bool(const boost::json::value&)>& keep);

/// Removes the users that have no permissions in the document.
void drop_unused_users(boost::json::value& document);

/// Removes the parameters that start to move messages, and returns them. These are the shovels and
/// the federation upstreams.
boost::json::array take_shovels(boost::json::value& document);

}  // namespace warren::backup
