#pragma once
// The ownership of a node's data. When root starts a node, the process switches to the data's
// owner, because the service could otherwise not open the new files. Only that user and group can
// read the data.

#include <sys/types.h>

#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"

namespace warren::server {

struct Owner {
  uid_t user{0};
  gid_t group{0};
};

/// The owner of `folder`, or of its nearest existing parent; nothing if neither can be examined.
std::optional<Owner> owner_of(std::string folder);

/// If this process runs as root and the node's data belongs to another user, switches permanently
/// to that user and its home directory. `node_override` is as in resolve_node_env. Errors:
/// permission_denied.
Result<void> act_as_owner(std::string_view node_override);

/// The same for the owner of `folder`.
Result<void> act_as_owner_of(const std::string& folder);

/// From here on, only the user and group of this process can read the files that it makes. A
/// stricter umask stays.
void make_files_private();

/// Removes the permissions of other users from `folder`, if this user owns it. Returns true if
/// there were any.
bool close_to_others(const std::string& folder);

}  // namespace warren::server
