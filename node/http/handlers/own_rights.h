#pragma once
// The routes that tell users their own rights, so that a page offers only what would be allowed.

#include "node/http/server/routes.h"

namespace warren::http {

void get_own_rights(const CallRef& call);
void get_own_object_rights(const CallRef& call);

}  // namespace warren::http
