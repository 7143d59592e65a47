#pragma once
// The command `verdict`, and the same text at the end of cluster_status.

#include <boost/json/value.hpp>
#include <string>

#include "node/ctl/invocation/command.h"

namespace warren::ctl {

std::string verdict_text(const boost::json::value& verdict);
/// Exits with 0 if all is well, with 69 for an outage, and otherwise with 1.
int run_verdict(Context& context, const Invocation& invocation);

}  // namespace warren::ctl
