#pragma once
// Recognises a host that has come up under another name. A node's name and data directory follow
// the host's name, so the node would start as an empty broker beside its own data. Pure.

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/membership/local_state.h"

namespace warren::membership {

/// A data directory in the folder that all nodes of a host share.
struct NodeDirectory {
  std::string node_name;
  std::string path;
  LocalState state{};  ///< not founded if the directory is new
  bool is_in_use{false};
};

struct FormerName {
  bool refuses_start{false};
  std::string text;  ///< with the ways out
};

/// Whether two node names differ only in their hosts.
bool differ_only_in_host(std::string_view first, std::string_view second);

/// Looks among `others` for the data that this node had under another host name. Returns nothing
/// if they belong to other nodes of this host. The data of a cluster's member always refuses the
/// start. That of a single node does so if `must_be_kept` says so, and else causes a warning.
std::optional<FormerName> find_former_name(
    const NodeDirectory& own, std::string_view host_name, const std::vector<NodeDirectory>& others,
    const std::function<bool(const NodeDirectory&)>& must_be_kept = {});

}  // namespace warren::membership
