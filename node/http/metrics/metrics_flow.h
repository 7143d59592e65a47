#pragma once
// The metrics of the publishers' fair shares, and of the memory budget.

#include "node/http/metrics/metrics_text.h"

namespace warren::broker {
class Broker;
}

namespace warren::http {

void put_fair_shares(MetricsText& text, broker::Broker& broker);
/// The budget, and the use and the share of each of its accounts.
void put_memory_budget(MetricsText& text, const broker::Broker& broker);

}  // namespace warren::http
