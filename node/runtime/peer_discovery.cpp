#include "node/runtime/peer_discovery.h"

#include <fmt/format.h>

#include <functional>
#include <utility>
#include <vector>

#include "cluster/lifecycle/lifecycle.h"
#include "cluster/membership/peer_list.h"
#include "cluster/transport/sockets/resolver.h"
#include "node/runtime/kubernetes.h"
#include "node/runtime/node.h"
#include "node/runtime/shell_command.h"

namespace warren::server {

namespace {

constexpr Millis kKubernetesMs = 15'000;

/// Blocks. Addresses without a name are omitted and added to `nameless`. Errors: those of resolving
/// the seed.
Result<std::vector<std::string>> hosts_behind(const std::string& seed,
                                              std::vector<std::string>& nameless) {
  auto addresses = transport::resolve_host(seed);
  if (!addresses) return addresses.error();
  std::vector<std::string> hosts;
  for (const auto& address : *addresses) {
    auto name = transport::name_of_address(address);
    if (name)
      hosts.push_back(std::move(*name));
    else
      nameless.push_back(name.error().text);
  }
  return hosts;
}

}  // namespace

PeerDiscovery::PeerDiscovery(Node& node, membership::OperationsEnv& env,
                             membership::Operations& operations)
    : node_(node), env_(env), operations_(operations) {}

void PeerDiscovery::form(membership::Done done) {
  const auto& settings = node_.settings().cluster;
  const auto type = settings.witness_node ? membership::NodeType::named("witness")
                                          : membership::NodeType(settings.ram_node);
  const auto formed = [this, done = std::move(done)](Result<std::string> result) {
    if (result && node_.settings().cluster.discovery == "k8s")
      tell_pod_event(fmt::format("Node {} is registered", env_.self_name()), false);
    done(std::move(result));
  };
  if (env_.state().founded())
    return node_.cluster().lifecycle().older_cluster_watch().before_start(formed);
  if (const auto source = growing_peers()) return operations_.form(*source, type, formed);
  if (!settings.in_kubernetes) return operations_.form(settings.peers, type, formed);
  // The order of the pods is kept, because it names the founder.
  const auto pods = [this](const membership::PeerSource::Found& found) { discover(found); };
  operations_.form(membership::PeerSource{pods}, type, formed);
}

/// A node that is given no peers is meant to run alone after a reset.
void PeerDiscovery::on_asked_by(const std::string& name) {
  const auto& settings = node_.settings().cluster;
  if (settings.discovery != "classic_config" || settings.in_kubernetes ||
      !membership::peers_to_ask(settings.peers, env_.self_name()).empty())
    node_.cluster().lifecycle().older_cluster_watch().on_asked_by(name);
}

void PeerDiscovery::discover(const membership::PeerSource::Found& found) {
  if (const auto source = growing_peers()) return source->find(found);
  found(node_.settings().cluster.peers);
}

void PeerDiscovery::list_members(const membership::PeerSource::Found& found) {
  const auto& settings = node_.settings().cluster;
  if (settings.in_kubernetes && settings.discovery == "classic_config")
    return found(
        make_error(Errc::unsupported,
                   "the backend k8s does not list the pods of a StatefulSet or of a seed node"));
  settings.discovery == "dns" ? look_up_hosts(true, found) : discover(found);
}

std::optional<membership::PeerSource> PeerDiscovery::growing_peers() {
  const auto& settings = node_.settings().cluster;
  if (settings.discovery == "classic_config") return std::nullopt;
  const auto find = [this, by_program = settings.discovery ==
                                        "program"](const membership::PeerSource::Found& found) {
    by_program ? ask_program(found) : look_up_hosts(false, found);
  };
  return membership::PeerSource{find, true, static_cast<std::size_t>(settings.size_hint)};
}

/// The program may need the credentials of a cloud, but not those of the broker.
void PeerDiscovery::ask_program(const membership::PeerSource::Found& found) {
  const auto is_brokers_secret = [](std::string_view variable) {
    return variable.starts_with("RABBITMQ_") && is_secret_variable(variable);
  };
  const std::string self = env_.self_name();
  const ShellCommand command{node_.config().get_string("cluster_formation.program.command"),
                             {{"WARREN_NODE", self}},
                             is_brokers_secret};
  const auto job = [this, alive = std::weak_ptr(alive_), command, self, found, &loop = node_.loop(),
                    limit_ms = node_.config().get_int("cluster_formation.program.timeout")] {
    const Result<std::string> output = output_of_shell(command, limit_ms);
    auto names = output ? membership::peers_in_list(*output, self) : output.error();
    if (!names) names = make_error(Errc::unavailable, "the program " + names.error().text);
    loop.post([this, alive, found, names = std::move(names)] {
      if (alive.expired()) return;
      node_.loop().refresh();
      found(names);
    });
  };
  if (!workers_.run(job))
    found(make_error(Errc::unavailable, "too many look-ups of names are under way"));
}

void PeerDiscovery::look_up_hosts(bool needs_all, const membership::PeerSource::Found& found) {
  const std::string seed = node_.settings().cluster.dns_hostname;
  const bool by_dns = node_.settings().cluster.discovery == "dns";
  if (by_dns && seed.empty())
    return found(make_error(Errc::invalid_argument,
                            "cluster_formation.peer_discovery_backend is dns, but "
                            "cluster_formation.dns.hostname is not set"));
  std::weak_ptr<char> alive = alive_;
  const auto job = [this, alive, seed, by_dns, needs_all,
                    kubernetes = config::kubernetes_settings(node_.config()), found,
                    &loop = node_.loop()] {
    std::vector<std::string> nameless;
    auto hosts = by_dns ? hosts_behind(seed, nameless) : ask_kubernetes(kubernetes, kKubernetesMs);
    if (needs_all && !nameless.empty()) hosts = make_error(Errc::unavailable, nameless.front());
    loop.post(
        [this, alive, by_dns, found, hosts = std::move(hosts), nameless = std::move(nameless)] {
          if (alive.expired()) return;
          node_.loop().refresh();
          for (const auto& text : nameless)
            if (news_of_round(text)) env_.warn("peer discovery: " + text);
          if (!hosts) {
            if (!by_dns && news_of_round("event: " + hosts.error().text))
              tell_pod_event(hosts.error().text, true);
            return found(hosts.error());
          }
          found(membership::peers_on_hosts(*hosts, env_.self_name()));
        });
  };
  if (!workers_.run(job))
    found(make_error(Errc::unavailable, "too many look-ups of names are under way"));
}

/// Posts an event for `kubectl get events` if this node uses Kubernetes for discovery. Nothing
/// depends on it.
void PeerDiscovery::tell_pod_event(std::string message, bool warning) {
  const std::string self = env_.self_name();
  const std::string host = self.substr(self.find('@') + 1);
  KubernetesEvent event{host.substr(0, host.find('.')), std::move(message), warning,
                        node_.loop().wall_ms()};
  std::weak_ptr<char> alive = alive_;
  workers_.run([this, alive, event = std::move(event),
                kubernetes = config::kubernetes_settings(node_.config()), &loop = node_.loop()] {
    const auto told = tell_kubernetes(kubernetes, event, kKubernetesMs);
    if (told) return;
    loop.post([this, alive, why = told.error().text] {
      if (!alive.expired()) env_.say("Kubernetes does not take this node's event: " + why);
    });
  });
}

bool PeerDiscovery::news_of_round(const std::string& text) {
  std::uint64_t left_out = 0;
  return rounds_told_.due(text, text, node_.loop().steady_ms(), left_out);
}

}  // namespace warren::server
