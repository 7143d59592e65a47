#pragma once
// The route that publishes a copy of a queued message.

#include "node/http/server/routes.h"

namespace warren::http {

void publish_copy(const CallRef& call);

}  // namespace warren::http
