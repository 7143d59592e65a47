#pragma once
// The command `rabbitmq-queues empty_node`.

namespace warren::ctl {

struct Context;
struct Invocation;

int run_empty_node(Context& context, const Invocation& invocation);

}  // namespace warren::ctl
