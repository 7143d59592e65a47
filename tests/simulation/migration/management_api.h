#pragma once
// A model of RabbitMQ's HTTP API over a simulated cluster. It has no statistics.

#include <functional>
#include <string_view>

#include "node/outbound/http.h"
#include "tests/simulation/migration/listener.h"

namespace warren::simulation::sites {

/// Runs the world until the cluster has imported or refused a document of definitions.
bool import_into(Cluster& site, std::string_view document);

/// Answers a GET request from the node's own catalogue. An unknown path gets the status 404.
outbound::HttpResponse read_api(const Listener& listener, const App& node,
                                const outbound::HttpRequest& request);
/// Carries out any other request. `answer` gets the status, perhaps at once or while the node ends.
void change_through_api(App& node, const outbound::HttpRequest& request,
                        const std::function<void(int)>& answer);

}  // namespace warren::simulation::sites
