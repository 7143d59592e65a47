#pragma once
// The route that sums up the queues, shovels, links and limits which need an operator.

#include "node/http/server/routes.h"

namespace warren::http {

void get_problems(const CallRef& call);

}  // namespace warren::http
