#pragma once
// The route that changes the arguments or the type of a queue in place.

#include "node/http/handlers/handlers.h"

namespace warren::http {

void alter_queue(const CallRef& call);

}  // namespace warren::http
