#pragma once
// `rabbitmqctl migrate`. The cluster does the work; the tool sends a step and follows its progress.

namespace warren::ctl {

struct Context;
struct Invocation;

int run_migrate(Context& context, const Invocation& invocation);

}  // namespace warren::ctl
