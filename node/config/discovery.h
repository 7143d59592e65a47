#pragma once
// How a node finds its peers at its first start, as far as the configuration alone decides it.
// Pure.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/defaults.h"
#include "base/result.h"
#include "node/config/config.h"

namespace warren::config {

/// Maps any alias of a discovery backend to classic_config, dns, k8s or program. Returns an empty
/// name for other backends.
std::string_view known_discovery(std::string_view name);

/// Lists the pods of a Kubernetes StatefulSet by their ordinals: `rabbit@broker-0`,
/// `rabbit@broker-1` and so on. The list begins with the founder of the cluster, whose name need
/// not sort first.
/// Errors: invalid_argument when this node's name has no number and no
/// cluster_formation.k8s.seed_node is given.
Result<std::vector<std::string>> pods_of_set(const Config& config);

/// Settings for asking the Kubernetes API which pods a service has. Nodes whose names have no
/// ordinal use them.
struct KubernetesSettings {
  std::string host, service, hostname_suffix;
  std::uint16_t port{defaults::kKubernetesPort};
  bool tls{defaults::kKubernetesScheme == "https"};
  bool by_ip{false};   ///< the nodes' names have addresses, not host names
  bool dashed{false};  ///< with by_ip: as in a pod's DNS name, `10-1-2-3.default.pod.cluster.local`
  bool by_pod_name{false};  ///< an endpoint without a host name is named after its pod
  std::string token_file, ca_file, namespace_file;
};

KubernetesSettings kubernetes_settings(const Config& config);

}  // namespace warren::config
