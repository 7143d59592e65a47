#pragma once
// The metrics of the scrub, and of the repair of damaged copies.

#include "node/http/metrics/metrics_text.h"
#include "node/runtime/node.h"

namespace warren::http {

/// Requires: the app runs.
void put_damage(MetricsText& text, server::Node& node);

}  // namespace warren::http
