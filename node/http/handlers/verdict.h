#pragma once
// The routes for the verdict on the cluster's health, and for the problems on which it rests.

#include "node/http/server/routes.h"

namespace warren::http {

void get_verdict(const CallRef& call);
void get_problems(const CallRef& call);
void check_condition(const CallRef& call);

}  // namespace warren::http
