#pragma once
// The virtual hosts that a migration moves. Pure, and safe on any thread.

#include <set>
#include <string>

#include "node/migration/core/env.h"

namespace warren::migration {

struct Scope {
  std::set<std::string> vhosts;  ///< empty if all of them move

  bool is_whole_broker() const { return vhosts.empty(); }
  bool includes(const std::string& vhost) const { return vhosts.empty() || vhosts.contains(vhost); }
  bool is_only(const std::string& vhost) const { return vhosts.size() == 1 && includes(vhost); }
  json::array names() const { return to_json_array({vhosts.begin(), vhosts.end()}); }
  /// Removes the rows of other virtual hosts from a list of the HTTP API or from a document of
  /// definitions. Users and global parameters stay, except for the cluster's name.
  void filter(json::value& page) const;

  bool operator==(const Scope&) const = default;
};

}  // namespace warren::migration
