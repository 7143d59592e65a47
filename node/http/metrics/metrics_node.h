#pragma once
// The node-level metrics. The number of series is fixed, however many objects the node has.

#include <string>
#include <string_view>

#include "node/http/metrics/metrics_text.h"
#include "node/runtime/node.h"

namespace warren::http {

/// Writes the identity of the node and cluster, with which every endpoint begins. `endpoint`
/// distinguishes a node's endpoints that one job scrapes.
void put_identity(MetricsText& text, server::Node& node, std::string_view endpoint);
/// Memory, disc, descriptors, time. `prefix`: rabbitmq_ or rabbitmq_detailed_.
void put_node(MetricsText& text, server::Node& node, const std::string& prefix);
/// Connections, channels and queues that came and went.
void put_churn(MetricsText& text, server::Node& node, const std::string& prefix);
void put_logins(MetricsText& text, server::Node& node, const std::string& prefix);
/// Writes the content of /metrics: all node-level figures and sums over objects.
void put_all_sums(MetricsText& text, server::Node& node);
/// Writes the node-level figures that the per-object endpoints also include.
void put_common(MetricsText& text, server::Node& node);
/// Writes the warren_ metrics.
void put_own(MetricsText& text, server::Node& node);

}  // namespace warren::http
