#pragma once
// The commands `definitions diff` and `definitions apply`.

namespace warren::ctl {

struct Context;
struct Invocation;

int run_definitions(Context& context, const Invocation& invocation);

}  // namespace warren::ctl
