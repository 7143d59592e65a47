#pragma once
// The command `rabbitmq-queues balancing_status`.

namespace warren::ctl {

struct Context;
struct Invocation;

int run_balancing_status(Context& context, const Invocation& invocation);

}  // namespace warren::ctl
