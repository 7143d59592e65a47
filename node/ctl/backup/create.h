#pragma once
// `rabbitmqctl backup create`.

#include "node/ctl/invocation/context.h"

namespace warren::ctl {

int create_backup(Context& context, const Invocation& invocation);

}  // namespace warren::ctl
