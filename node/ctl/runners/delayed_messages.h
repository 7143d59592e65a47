#pragma once
// `rabbitmqctl cancel_delayed_messages` and `release_delayed_messages`: their progress and report.

namespace warren::ctl {

struct Context;
struct Invocation;

int run_change_delayed(Context& context, const Invocation& invocation);

}  // namespace warren::ctl
