#pragma once
// A model of RabbitMQ's HTTP API over a simulated cluster. It has no statistics.

#include <string_view>

#include "node/outbound/http.h"
#include "tests/simulation/migration/listener.h"

namespace warren::simulation::sites {

/// Imports a document of definitions at once. Returns false if it is refused.
bool import_into(Site& site, std::string_view document);

/// The answer of `node`, which is running. An unknown path gets the status 404.
outbound::HttpResponse serve_api(const Listener& listener, const ClusterNode& node,
                                 const outbound::HttpRequest& request);

}  // namespace warren::simulation::sites
