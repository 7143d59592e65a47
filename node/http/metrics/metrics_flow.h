#pragma once
// The metrics of the publishers' fair shares, of the memory budget, and of the traffic to other
// nodes.

#include "node/http/metrics/metrics_text.h"
#include "node/queues/references/link_counts.h"

namespace warren::broker {
class Broker;
}

namespace warren::http {

void put_fair_shares(MetricsText& text, broker::Broker& broker);
void put_link_purposes(MetricsText& text, const references::LinkCounts& counts);
/// The budget, and the use and the share of each of its accounts.
void put_memory_budget(MetricsText& text, const broker::Broker& broker);

}  // namespace warren::http
