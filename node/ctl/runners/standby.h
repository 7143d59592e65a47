#pragma once
// `rabbitmqctl standby ACTION`: the commands of a primary and its standby cluster.

namespace warren::ctl {

struct Context;
struct Invocation;

int run_standby(Context& context, const Invocation& invocation);

}  // namespace warren::ctl
