#pragma once
// The commands that set, clear or import policies, and their report on the affected queues.

#include <boost/json/object.hpp>
#include <string>

namespace warren::ctl {

struct Context;
struct Invocation;

/// Sets or clears a policy or an operator policy.
int run_change_policy(Context& context, const Invocation& invocation);

/// Sends the document in `args` to the node, and prints the result or the preview.
int run_import_with_report(Context& context, const Invocation& invocation,
                           const std::string& banner, boost::json::object args);

}  // namespace warren::ctl
