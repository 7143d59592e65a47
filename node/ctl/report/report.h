#pragma once
// `rabbitmq-diagnostics report`: the state of a node and of all objects, without secrets.

#include "node/ctl/invocation/context.h"

namespace warren::ctl {

int run_report(Context& context, const Invocation& invocation);

// The two halves of a report. Both require a connection, and return the last exit code that is
// not 0.
int report_node(Context& context, const Invocation& invocation);
/// Covers all virtual hosts, unless the command line names one.
int report_objects(Context& context, const Invocation& invocation);

}  // namespace warren::ctl
