#include "node/config/discovery.h"

#include <arpa/inet.h>
#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <set>

#include "node/config/formats/values.h"

namespace warren::config {

namespace {

/// The parts of a node name such as `rabbit@broker-12.domain`.
struct Pod {
  std::string stem;    ///< `rabbit@broker-`, empty when there is no number
  std::string domain;  ///< `.domain` or empty
  std::int64_t number{0};
};

bool is_ip_address(const std::string& text) {
  in6_addr ignored{};
  return ::inet_pton(AF_INET, text.c_str(), &ignored) == 1 ||
         ::inet_pton(AF_INET6, text.c_str(), &ignored) == 1;
}

/// Whether a host begins with an address that has dashes for its dots or colons.
bool is_dashed_address(const std::string& host) {
  std::string dots = host.substr(0, host.find('.'));
  std::string colons = dots;
  std::replace(dots.begin(), dots.end(), '-', '.');
  std::replace(colons.begin(), colons.end(), '-', ':');
  return host.find('.') != std::string::npos && (is_ip_address(dots) || is_ip_address(colons));
}

Pod parts_of(const std::string& name) {
  const std::size_t host = name.find('@') + 1;
  const std::size_t end = std::min(name.find('.', host), name.size());
  std::size_t digits = end;
  while (digits > host && std::isdigit(static_cast<unsigned char>(name[digits - 1])) != 0) --digits;
  Pod pod;
  pod.domain = name.substr(end);
  const bool numbered =
      digits < end && end - digits < 10 && digits > host + 1 && name[digits - 1] == '-';
  if (!numbered || is_dashed_address(name.substr(host))) return pod;
  pod.stem = name.substr(0, digits);
  pod.number = std::stoll(name.substr(digits, end - digits));
  return pod;
}

/// Completes a configured name. A missing part before the @, or a missing domain, is taken from
/// this node's name.
std::string complete_seed(const std::string& seed, const std::string& self,
                          const std::string& domain) {
  std::string name =
      seed.find('@') == std::string::npos ? self.substr(0, self.find('@') + 1) + seed : seed;
  if (name.find('.', name.find('@')) == std::string::npos) name += domain;
  return name;
}

}  // namespace

std::string_view known_discovery(std::string_view name) {
  if (constexpr std::string_view kModule = "rabbit_peer_discovery_"; name.starts_with(kModule))
    name.remove_prefix(kModule.size());
  if (name == "classic_config" || name == "classic" || name == "config") return "classic_config";
  if (name == "dns") return "dns";
  if (name == "program") return "program";
  if (name == "k8s" || name == "kubernetes") return "k8s";
  return {};
}

Result<std::vector<std::string>> pods_of_set(const Config& config) {
  constexpr std::int64_t kAsked = 3;  // pods to ask when the size of the set is unknown
  const std::string& self = config.env().node_name;
  const Pod pod = parts_of(self);
  const std::string seed = config.get_string("cluster_formation.k8s.seed_node");
  if (seed.empty() && pod.stem.empty())
    return make_error(
        Errc::invalid_argument,
        fmt::format(
            "cluster_formation.peer_discovery_backend = k8s: the host in {} does not end with the "
            "number that a StatefulSet gives its pods, as in broker-0. Say in "
            "cluster_formation.target_cluster_size_hint how many nodes there are to be, and "
            "Kubernetes is asked "
            "for them; or name the node that founds the cluster in cluster_formation.k8s.seed_node",
            self));
  const std::int64_t first = config.get_int("cluster_formation.k8s.ordinal_start");
  const std::string founder = seed.empty() ? fmt::format("{}{}{}", pod.stem, first, pod.domain)
                                           : complete_seed(seed, self, pod.domain);
  std::set<std::string> others;
  if (!pod.stem.empty()) {
    constexpr const char* kSize = "cluster_formation.target_cluster_size_hint";
    const std::int64_t count = config.has_value(kSize) ? config.get_int(kSize) : kAsked;
    for (std::int64_t number = first; number < first + count; ++number)
      others.insert(fmt::format("{}{}{}", pod.stem, number, pod.domain));
  }
  others.erase(founder);
  std::vector<std::string> names{founder};
  names.insert(names.end(), others.begin(), others.end());
  return names;
}

KubernetesSettings kubernetes_settings(const Config& config) {
  const auto text = [&](const char* name) {
    return config.get_string(fmt::format("cluster_formation.k8s.{}", name));
  };
  KubernetesSettings out;
  out.host = text("host");
  out.port = static_cast<std::uint16_t>(config.get_int("cluster_formation.k8s.port"));
  out.tls = text("scheme") == "https";
  out.service = text("service_name");
  out.by_ip = text("address_type") == "ip";
  out.hostname_suffix = text("hostname_suffix");
  if (!config.is_given(
          "cluster_formation.k8s.address_type")) {  // the other nodes are named as this one is
    std::string host = config.env().host_part();
    if (host.ends_with(out.hostname_suffix)) host.resize(host.size() - out.hostname_suffix.size());
    out.dashed = is_dashed_address(config.env().host_part());
    out.by_ip = out.dashed || is_ip_address(host);
    out.by_pod_name = !out.by_ip;
    const std::size_t dot = host.find('.');
    if (out.hostname_suffix.empty() && !is_ip_address(host) && dot != std::string::npos)
      out.hostname_suffix = host.substr(dot);
  }
  out.token_file = text("token_path");
  out.ca_file = text("cert_path");
  out.namespace_file = text("namespace_path");
  return out;
}

}  // namespace warren::config
