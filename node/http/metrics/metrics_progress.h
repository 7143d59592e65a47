#pragma once
// The metrics of old messages and stuck queues, over all queues that this node serves.

#include "node/http/metrics/metrics_text.h"
#include "node/stats/queue_samples.h"

namespace warren::http {

void put_progress(MetricsText& text, const server::QueueTotals& queues, Millis wall_ms);

}  // namespace warren::http
