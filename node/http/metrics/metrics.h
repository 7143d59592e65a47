#pragma once
// The Prometheus endpoint. It serves this node's figures under RabbitMQ's names, and additional
// ones under warren_. A node reports only itself, and only a queue's leader or home reports that
// queue, so sums over the nodes are correct.

#include <functional>

#include "node/http/protocol/message.h"
#include "node/runtime/node.h"

namespace warren::http {

/// Answers GET requests for `prometheus.path` (/metrics) and for /per-object, /detailed and
/// /memory-breakdown below it; other paths get 404. Needs no login. Sums over many objects come
/// from the sampler's last round.
void handle_metrics(server::Node& node, const Request& request,
                    const std::function<void(Response)>& answer);

}  // namespace warren::http
