#pragma once
// The health checks whose failure lists, in JSON, the objects that have caused it.

#include "node/ctl/invocation/command.h"

namespace warren::ctl {

int run_check_of_queues(Context& context, const Invocation& invocation);
int run_check_of_features(Context& context, const Invocation& invocation);
int run_check_of_leaders(Context& context, const Invocation& invocation);
int run_check_of_certificates(Context& context, const Invocation& invocation);
int run_check_of_mirroring(Context& context, const Invocation& invocation);

}  // namespace warren::ctl
