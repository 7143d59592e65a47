#pragma once
// The audit log's line for a control call. Every method is audited unless it declares that it only
// reads, and only arguments that are known to hold no secret are shown.

#include <boost/json/fwd.hpp>
#include <memory>
#include <optional>
#include <string_view>

#include "base/audit.h"
#include "cluster/transport/calls/control_api.h"

namespace warren::server {

/// Nothing for a call that changes nothing.
std::optional<AuditLine> call_line(std::string_view method, const boost::json::object& args);

/// A sink that writes the call's line when the call ends, and passes everything on to `sink`.
/// Calls between nodes are not audited: the node that was asked first writes the line.
/// Requires: `log` outlives the call.
std::shared_ptr<transport::CallSink> audited(Logger& log, std::string_view method,
                                             const boost::json::object& args,
                                             std::shared_ptr<transport::CallSink> sink);

}  // namespace warren::server
