#pragma once
// The routes that show and steer the balancing of the cluster.

#include "node/http/server/routes.h"

namespace warren::http {

void get_balancing(const CallRef& call);
void pause_balancing(const CallRef& call);
void resume_balancing(const CallRef& call);
void put_balancing_rate(const CallRef& call);
void begin_emptying(const CallRef& call);
void cancel_emptying(const CallRef& call);

}  // namespace warren::http
