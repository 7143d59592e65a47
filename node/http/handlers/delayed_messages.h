#pragma once
// The routes that list, cancel and release the messages of a delayed exchange.

#include "node/http/handlers/handlers.h"

namespace warren::http {

void list_delayed_messages(const CallRef& call);
void cancel_delayed_messages(const CallRef& call);
void release_delayed_messages(const CallRef& call);

}  // namespace warren::http
