#pragma once
// The metrics of a node as a whole: a fixed number of series, whatever it holds.

#include <string>
#include <string_view>

#include "node/http/metrics/metrics_text.h"
#include "node/runtime/node.h"

namespace warren::http {

/// Which node, in which cluster, and what runs there; every endpoint begins with it. `endpoint`
/// tells apart those of one node that are scraped in one job.
void put_identity(MetricsText& text, server::Node& node, std::string_view endpoint);
/// Memory, disc, descriptors, time. `prefix`: rabbitmq_ or rabbitmq_detailed_.
void put_node(MetricsText& text, server::Node& node, const std::string& prefix);
/// Connections, channels and queues that came and went.
void put_churn(MetricsText& text, server::Node& node, const std::string& prefix);
void put_logins(MetricsText& text, server::Node& node, const std::string& prefix);
/// Everything that is of the node or a sum over its objects: /metrics.
void put_all_sums(MetricsText& text, server::Node& node);
/// What all endpoints with series per object have of the node too.
void put_common(MetricsText& text, server::Node& node);
/// Our own.
void put_own(MetricsText& text, server::Node& node);

}  // namespace warren::http
