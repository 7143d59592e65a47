#pragma once
// The sums over queues, exchanges and connections that came with RabbitMQ 4.

#include "node/http/metrics/metrics_text.h"
#include "node/runtime/node.h"

namespace warren::http {

void put_object_sums(MetricsText& text, server::Node& node);

}  // namespace warren::http
