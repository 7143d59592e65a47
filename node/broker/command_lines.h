#pragma once
// Commands of the catalogue as lines of the audit log, named like the control methods. Pure.

#include <optional>

#include "base/audit.h"
#include "cluster/metadata/catalogue.h"

namespace warren::broker {

/// Returns nothing for commands that only the cluster itself issues. Password hashes and parameter
/// values, which hold the URIs of shovels, are omitted.
std::optional<AuditLine> command_line(const metadata::Command& command);

/// Whether clients give this command in their ordinary work: a declare, a bind or an unbind.
bool is_routine_command(const metadata::Command& command);

}  // namespace warren::broker
