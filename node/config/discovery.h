#pragma once
// How a node finds its peers at its first start, as far as the configuration alone decides it.
// Pure.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "node/config/config.h"

namespace warren::config {

/// classic_config, dns or k8s, by any name of theirs; empty for another one.
std::string_view known_discovery(std::string_view name);

/// The pods of a Kubernetes StatefulSet, which are known by their numbers: `rabbit@broker-0`,
/// `rabbit@broker-1`, ... Shape:  the pod that founds the cluster sorts before all others in the
/// list, as peers that are configured by name
///         have it; every node but that one then joins. A pod that would sort before the founder is
///         left out: such a founder does not ask it, should it ever come back without its data.
/// Errors: invalid_argument when this node's name has no number and no
/// cluster_formation.k8s.seed_node is given.
Result<std::vector<std::string>> pods_of_set(const Config& config);

/// Where Kubernetes says which pods a service has. Asked by nodes whose names have no number.
struct KubernetesSettings {
  std::string host, service, hostname_suffix;
  std::uint16_t port{443};
  bool tls{true};
  bool by_ip{false};   ///< the nodes' names have addresses, not host names
  bool dashed{false};  ///< with by_ip: as in a pod's DNS name, `10-1-2-3.default.pod.cluster.local`
  bool by_pod_name{false};  ///< an endpoint without a host name is named after its pod
  std::string token_file, ca_file, namespace_file;
};

KubernetesSettings kubernetes_settings(const Config& config);

}  // namespace warren::config
