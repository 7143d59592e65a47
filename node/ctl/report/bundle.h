#pragma once
// `report --bundle FILE`: gathers what each node can tell into one archive.

#include "node/ctl/invocation/context.h"

namespace warren::ctl {

int write_bundle(Context& context, const Invocation& invocation);

}  // namespace warren::ctl
