#pragma once
// The routes that list the cluster's recent audit events, and an exchange's unroutable keys.

#include "node/http/server/routes.h"

namespace warren::http {

void list_audit_events(const CallRef& call);
void list_unroutable_keys(const CallRef& call);

}  // namespace warren::http
