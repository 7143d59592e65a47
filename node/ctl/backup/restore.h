#pragma once
// `rabbitmqctl backup restore`.

#include "node/ctl/invocation/context.h"

namespace warren::ctl {

int restore_backup(Context& context, const Invocation& invocation);

}  // namespace warren::ctl
