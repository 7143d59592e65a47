#include "node/runtime/node_brief.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <vector>

#include "cluster/lifecycle/lifecycle.h"
#include "cluster/membership/fault_tolerance.h"
#include "cluster/membership/queue_losses.h"
#include "cluster/placement/zone_losses.h"
#include "cluster/transport/sockets/encryption.h"
#include "node/net/client_ports.h"
#include "node/queues/logs/confirm_discs.h"
#include "node/queues/logs/queue_groups.h"
#include "node/runtime/advertised_addresses.h"
#include "node/runtime/connection_counts.h"
#include "node/runtime/node.h"
#include "node/runtime/recovery_progress.h"
#include "node/runtime/version.h"

namespace warren::server {

namespace json = boost::json;
using membership::NodeBrief;

namespace {

std::vector<NodeBrief::Listener> own_listeners(const Node& node) {
  std::vector<NodeBrief::Listener> out;
  const std::string& name = node.settings().node_name;
  const auto add = [&](const std::string& interface, int port, const char* protocol,
                       const char* purpose) {
    out.push_back({name, protocol, interface, port, purpose});
  };
  if (node.app() != nullptr)
    for (const auto& listener : node.app()->ports().listeners())
      add(listener->interface(), listener->port(), listener->name().c_str(),
          (listener->protocol().purpose + (listener->tls() ? " over TLS" : "")).c_str());
  for (const auto& plugin : node.plugin_listeners)
    add(plugin.interface, plugin.port, plugin.protocol.c_str(), plugin.purpose.c_str());
  const std::string& own = node.settings().cluster.dist_address;
  add(own.empty()                          ? "[::]"
      : own.find(':') != std::string::npos ? "[" + own + "]"
                                           : own,
      node.control_port(), "clustering", "inter-node and CLI tool communication");
  return out;
}

std::vector<NodeBrief::Alarm> known_alarms(Node& node) {
  std::vector<NodeBrief::Alarm> out;
  if (node.app() == nullptr) return out;
  for (const auto& [name, resource] : node.app()->broker().alarms().list())
    out.push_back({resource, name});
  return out;
}

NodeBrief::Link link_to(const transport::PeerState& peer) {
  if (!peer.up) return {peer.peer.node_name};
  const bool is_verified = transport::encryption_policy().verifies_certificates;
  return {peer.peer.node_name, true,
          !peer.is_encrypted ? "none"
          : is_verified      ? "tls-certificates"
                             : "tls",
          std::string(transport::carrier_name(peer.queue_carrier))};
}

/// Fills the fields that need an open store.
void describe_groups(App& app, const lifecycle::Member& member, NodeBrief& brief) {
  const membership::MemberTable& table = member.table();
  brief.queues_can_lose.emplace(membership::led_queues(table));
  for (const auto& [zone, nodes] : placement::zones_of(table.catalogue().members()))
    brief.queues_surviving_zone.emplace_back(
        zone, static_cast<std::uint32_t>(membership::led_queues_surviving(table, nodes)));
  brief.copies_catching_up = copies_catching_up(app);
  brief.synced_batches = app.store().synced_batches();
}

}  // namespace

NodeBrief node_brief_of(Node& node) {
  ClusterService& cluster = node.cluster();
  NodeBrief brief = cluster.lifecycle().brief();
  brief.version = {{"rabbitmq_name", "RabbitMQ"},
                   {"rabbitmq_version", std::string(compatible_version(node))},
                   {"erlang_version", std::string(kRuntime)},
                   {"warren_version", std::string(kVersion)}};
  brief.cpu_cores = static_cast<std::uint64_t>(sysconf(_SC_NPROCESSORS_ONLN));
  brief.alarms = known_alarms(node);
  brief.limited_use = cluster.connection_counts().use();
  brief.started_ms = node.started_wall_ms();
  brief.listeners = own_listeners(node);
  brief.advertised = advertised_addresses(node);
  App* const app = node.member_app();
  const MetadataGroup* const group = app == nullptr ? nullptr : app->group();
  if (group != nullptr) describe_groups(*app, *cluster.host().member(), brief);
  if (group != nullptr && node.app() != nullptr)
    brief.queues_can_lose->add_on_one_disc(app->queue_groups().confirms().queues_on_one_disc());
  for (const auto& peer : cluster.net().states()) {
    if (!peer.up && brief.running) brief.unreachable.push_back(peer.peer.node_name);
    brief.incarnations.emplace_back(
        membership::to_hex(peer.peer.node_id),
        std::max(peer.incarnation, group == nullptr ? 0 : group->incarnation_of(peer.peer.id)));
  }
  return brief;
}

NodeBrief node_brief_with_links(Node& node) {
  NodeBrief brief = node_brief_of(node);
  auto& links = brief.links.emplace();
  for (const auto& peer : node.cluster().net().states()) links.push_back(link_to(peer));
  return brief;
}

std::optional<NodeBrief> brief_in(const Result<transport::CallAnswer>& answer) {
  return answer ? membership::brief_from_json(answer->result) : std::nullopt;
}

json::array listeners_json(const Node& node) { return membership::to_json(own_listeners(node)); }

json::array alarms_json(Node& node) { return membership::to_json(known_alarms(node)); }

std::size_t open_files() {
  struct stat folder {};  // newer kernels report the count as the folder's size
  if (stat("/proc/self/fd", &folder) == 0 && folder.st_size > 0)
    return static_cast<std::size_t>(folder.st_size);
  std::error_code ec;
  std::size_t count = 0;
  for (std::filesystem::directory_iterator at("/proc/self/fd", ec), end; !ec && at != end;
       at.increment(ec))
    ++count;
  return count;
}

}  // namespace warren::server
