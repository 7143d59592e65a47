#pragma once
// Whose files a node's data are: root starts the node as that user, or the service could not open
// them next time. Others than that user and group see none of them.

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

/// Who owns `folder`, or the nearest folder above it that exists; nothing when none can be seen.
std::optional<Owner> owner_of(std::string folder);

/// When this process is root's and the data of the node (`node_override` as in resolve_node_env)
/// another user's, it becomes that user's for good, with that user's home. Errors:
/// permission_denied.
Result<void> act_as_owner(std::string_view node_override);

/// The same for the owner of `folder`.
Result<void> act_as_owner_of(const std::string& folder);

/// From here on, only the user and group of this process can read the files that it makes. A
/// stricter umask stays.
void make_files_private();

/// Takes the rights of others than owner and group away from `folder` when it is this user's. True
/// when there were any.
bool close_to_others(const std::string& folder);

}  // namespace warren::server
