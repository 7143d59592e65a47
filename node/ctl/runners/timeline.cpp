#include "node/ctl/runners/timeline.h"

#include <utility>

#include "node/ctl/invocation/time_argument.h"

namespace warren::ctl {

int run_list_events(Context& context, const Invocation& invocation) {
  json::object args = call_args(invocation);
  if (const int code = convert_time_arguments(context, invocation, args, {"since", "until"});
      code != kExitOk)
    return code;
  if (args.contains("about_node"))
    args["about_node"] =
        full_node_name(context.world, invocation.globals, invocation.text("about_node"));
  if (invocation.globals.has_vhost) {
    args["vhosts"].emplace_array().emplace_back(invocation.globals.vhost);
    args["with_nodes"] = true;
  }
  return run_plain(context, invocation, std::move(args));
}

}  // namespace warren::ctl
