#pragma once
// The command list_events.

#include "node/ctl/invocation/command.h"

namespace warren::ctl {

int run_list_events(Context& context, const Invocation& invocation);

}  // namespace warren::ctl
