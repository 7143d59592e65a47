#pragma once
// The metrics of the cluster's balancing. Every node reports the figures of the whole cluster.

#include "node/http/metrics/metrics_text.h"

namespace warren::server {
class Balancing;
}

namespace warren::http {

void put_balancing(MetricsText& text, const server::Balancing& source);

}  // namespace warren::http
