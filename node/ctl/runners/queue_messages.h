#pragma once
// The commands that list, search and move the messages of a queue.

#include "node/ctl/invocation/command.h"

namespace warren::ctl {

int run_list_messages(Context& context, const Invocation& invocation);
int run_move_messages(Context& context, const Invocation& invocation);

}  // namespace warren::ctl
