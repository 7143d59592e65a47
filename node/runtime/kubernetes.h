#pragma once
// Which nodes there are, as Kubernetes' API says: the endpoints of their service. For nodes whose
// names have no number. And what such a node tells of itself there.

#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "base/result.h"
#include "node/config/discovery.h"

namespace warren::server {

/// The hosts of an Endpoints object, ready or not: a node becomes ready only when it has found the
/// others. Errors: io when it is none; not_found when an address lacks what the nodes
/// are named after.
Result<std::vector<std::string>> hosts_of_endpoints(std::string_view json,
                                                    const config::KubernetesSettings& settings);

/// Asks for them. Blocks, `deadline_ms` at most and the time in which a name is looked up.
/// Errors: unavailable, io, permission_denied, each with what to look at.
Result<std::vector<std::string>> ask_kubernetes(const config::KubernetesSettings& settings,
                                                Millis deadline_ms);

/// What `kubectl get events` shows of a pod.
struct KubernetesEvent {
  std::string pod;
  std::string message;
  bool warning{false};
  Millis at_ms{0};  ///< Unix time
};
/// Blocks and fails as the question does.
Result<void> tell_kubernetes(const config::KubernetesSettings& settings,
                             const KubernetesEvent& event, Millis deadline_ms);

}  // namespace warren::server
