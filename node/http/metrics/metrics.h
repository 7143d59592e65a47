#pragma once
// What Prometheus scrapes: this node's figures under RabbitMQ's names, and its own under warren_. A
// node tells of itself only, and of a queue only its leader or home, so that sums over the nodes
// are the truth.

#include <functional>

#include "node/http/protocol/message.h"
#include "node/runtime/node.h"

namespace warren::http {

/// Answers GET of `prometheus.path` (/metrics) and /per-object, /detailed, /memory-breakdown below
/// it; else 404. Needs no login. Figures of many objects are those of the sampler's last look.
void handle_metrics(server::Node& node, const Request& request,
                    const std::function<void(Response)>& answer);

}  // namespace warren::http
