#pragma once
// Peer discovery through the Kubernetes API, from the endpoints of the nodes' service, for nodes
// whose names have no ordinal. Such a node also reports events there.

#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "base/result.h"
#include "node/config/discovery.h"

namespace warren::server {

/// Returns the hosts of an Endpoints object, including those that are not ready, because a node
/// becomes ready only after it has found the others. Errors: io if the JSON is not such an object;
/// not_found if an address lacks the field that nodes are named after.
Result<std::vector<std::string>> hosts_of_endpoints(std::string_view json,
                                                    const config::KubernetesSettings& settings);

/// Fetches the hosts from the API. Blocks for at most `deadline_ms`.
/// Errors: unavailable, io, permission_denied, each with a hint for the operator.
Result<std::vector<std::string>> ask_kubernetes(const config::KubernetesSettings& settings,
                                                Millis deadline_ms);

/// What `kubectl get events` shows of a pod.
struct KubernetesEvent {
  std::string pod;
  std::string message;
  bool warning{false};
  Millis at_ms{0};  ///< Unix time
};
/// Posts the event. Blocks and fails like ask_kubernetes().
Result<void> tell_kubernetes(const config::KubernetesSettings& settings,
                             const KubernetesEvent& event, Millis deadline_ms);

}  // namespace warren::server
