#pragma once
// `rabbitmqctl send_back_dead_letters`: its progress lines and its report.

namespace warren::ctl {

struct Context;
struct Invocation;

int run_send_back(Context& context, const Invocation& invocation);

}  // namespace warren::ctl
