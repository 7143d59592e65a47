#pragma once
// Gives a user exactly the permissions and topic permissions of another user, and describes
// changes of permissions in words.

#include <string>

#include "cluster/metadata/catalogue.h"
#include "node/http/server/routes.h"

namespace warren::http {

void copy_permissions(const CallRef& call);

/// Null stands for no permission. Requires: one of the two is given.
std::string describe_permission_change(const metadata::PermissionDef* before,
                                       const metadata::PermissionDef* after);
std::string describe_permission_change(const metadata::TopicPermissionDef* before,
                                       const metadata::TopicPermissionDef* after);

}  // namespace warren::http
