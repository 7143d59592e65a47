#pragma once
// `rabbitmqctl alter_queue`: its request, its batches and its report.

namespace warren::ctl {

struct Context;
struct Invocation;

int run_alter_queue(Context& context, const Invocation& invocation);

}  // namespace warren::ctl
