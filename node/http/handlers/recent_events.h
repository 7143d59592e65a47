#pragma once
// The routes for the timeline, for its two released views, and for unroutable keys.

#include "node/http/server/routes.h"

namespace warren::http {

void list_events(const CallRef& call);
void list_audit_events(const CallRef& call);
void list_failovers(const CallRef& call);
void list_unroutable_keys(const CallRef& call);

}  // namespace warren::http
