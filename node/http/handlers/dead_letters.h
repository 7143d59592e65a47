#pragma once
// The route that sends dead letters back to the queues in which they died.

#include "node/http/handlers/handlers.h"

namespace warren::http {

void send_back_messages(const CallRef& call);

}  // namespace warren::http
