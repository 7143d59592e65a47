#pragma once
// The routes that list, cancel and release the messages of a delayed exchange.

#include "node/http/handlers/handlers.h"

namespace warren::http {

/// Requires the read permission for all topics. Errors: permission_denied, or pending.
Result<void> may_list_delayed(Call& call, const metadata::ExchangeDef& exchange);

void list_delayed_messages(const CallRef& call);
void cancel_delayed_messages(const CallRef& call);
void release_delayed_messages(const CallRef& call);

}  // namespace warren::http
