#pragma once
// The metrics of the event loop and of its I/O threads.

#include "node/http/metrics/metrics_text.h"
#include "node/net/loop.h"

namespace warren::http {

/// Requires: called on the event loop.
void put_threads(MetricsText& text, server::Loop& loop);

}  // namespace warren::http
