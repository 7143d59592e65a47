#pragma once
// Tries the definitions that a start would load on an empty catalogue in memory.

#include "node/config/config.h"
#include "node/runtime/check/findings.h"

namespace warren::server {

void check_definitions(const config::Config& config, CheckFindings& findings);

}  // namespace warren::server
