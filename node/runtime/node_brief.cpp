#include "node/runtime/node_brief.h"

#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>

#include "cluster/lifecycle/lifecycle.h"
#include "cluster/membership/node_view.h"
#include "cluster/membership/queue_losses.h"
#include "cluster/membership/witness_status.h"
#include "cluster/placement/zone_losses.h"
#include "cluster/transport/sockets/encryption.h"
#include "node/app/maintenance.h"
#include "node/net/client_ports.h"
#include "node/queues/logs/group_members.h"
#include "node/runtime/advertised_addresses.h"
#include "node/runtime/node.h"
#include "node/runtime/peer_status.h"
#include "node/runtime/recovery_progress.h"
#include "node/runtime/version.h"

namespace warren::server {

namespace json = boost::json;

namespace {

/// For each zone, counts the queues that this node leads and that would survive its loss.
json::object queues_surviving_zone(const App& app) {
  const MetadataGroup& group = *app.group();
  const raft::Core* metadata = group.replica().core(kMetadataGroup);
  const auto is_up = [&](raft::NodeId node) { return group.answers(node); };
  const auto& members = app.broker().catalogue().members();
  json::object out;
  for (const auto& [zone, nodes] : placement::zones_of(members)) {
    std::size_t queues = 0;
    for (const auto& [config, groups] : group.replica().shared().memberships()) {
      if (groups.led == 0 ||
          !placement::keeps_majority(membership::deciding_nodes(config, members), nodes, is_up))
        continue;
      const bool with_metadata = metadata != nullptr && metadata->role() == raft::Role::leader &&
                                 metadata->config() == config;
      queues += groups.led - (with_metadata ? 1 : 0);
    }
    out[zone] = queues;
  }
  return out;
}

/// Counts the loss tolerance of the queues that this node leads.
membership::QueueLosses led_queues(const App& app) {
  const MetadataGroup& group = *app.group();
  const raft::Core* metadata = group.replica().core(kMetadataGroup);
  const auto is_up = [&](raft::NodeId node) { return group.answers(node); };
  membership::QueueLosses out;
  for (const auto& [config, groups] : group.replica().shared().memberships()) {
    const bool with_metadata = metadata != nullptr && metadata->role() == raft::Role::leader &&
                               metadata->config() == config;
    out.add(membership::deciding_nodes(config, app.broker().catalogue().members()),
            groups.led - std::min<std::size_t>(groups.led, with_metadata ? 1 : 0), is_up);
  }
  out.add_on_one_disc(app.queue_groups().queues_on_one_disc());
  return out;
}

json::object link_json(const transport::PeerState& peer) {
  json::object out{{"peer", peer.peer.node_name}, {"state", peer.up ? "up" : "down"}};
  if (!peer.up) return out;
  const bool is_verified = transport::encryption_policy().verifies_certificates;
  out["encryption"] = !peer.is_encrypted ? "none" : is_verified ? "tls-certificates" : "tls";
  out["queue_traffic"] = transport::carrier_name(peer.queue_carrier);
  return out;
}

}  // namespace

json::object node_brief_of(Node& node) {
  const bool running = node.app() != nullptr;
  // The app is consulted even while it stops, so that the node is not given its vote back then.
  App* const app = node.member_app();
  const MetadataGroup* const group = app == nullptr ? nullptr : app->group();
  const bool rests = group != nullptr && app->maintenance().rests(group->self());
  json::array unreachable;
  json::object incarnations;
  for (const auto& peer : node.cluster().net().states()) {
    if (!peer.up) unreachable.push_back(json::value(peer.peer.node_name));
    incarnations[membership::to_hex(peer.peer.node_id)] =
        std::max(peer.incarnation, group == nullptr ? 0 : group->incarnation_of(peer.peer.id));
  }
  return {
      {"node_id", membership::to_hex(node.local_state().node_id)},
      {"running", running},
      {"version", json::object{{"rabbitmq_name", "RabbitMQ"},
                               {"rabbitmq_version", compatible_version(node)},
                               {"erlang_version", kRuntime},
                               {"warren_version", kVersion}}},
      {"cpu_cores", static_cast<std::uint64_t>(sysconf(_SC_NPROCESSORS_ONLN))},
      {"maintenance", rests ? "marked for maintenance" : "not under maintenance"},
      {"stops", node.app_stops()},
      {"alarms", alarms_json(node)},
      {"disc_stalls", group != nullptr && group->replica().disc_stalls()},
      {"queues_can_lose", group != nullptr ? led_queues(*app).to_json() : nullptr},
      {"queues_surviving_zone", group != nullptr ? queues_surviving_zone(*app) : json::object()},
      {"copies_catching_up", group != nullptr ? copies_catching_up(*app) : 0},
      {"lost_entries", node.cluster().lifecycle().lost_members().lost_here()},
      {"limited_use", node.cluster().peer_status().connection_counts()},
      {"hears", group == nullptr
                    ? json::value()
                    : json::value_from(lifecycle::heard_members(*node.cluster().host().member()))},
      {"is_cut", node.cluster().lifecycle().partition_watch().is_cut()},
      {"is_fit_to_lead", node.cluster().lifecycle().partition_watch().is_fit_to_lead()},
      {"incarnations", std::move(incarnations)},
      {"started_ms", node.started_wall_ms()},
      {"synced_batches", group != nullptr ? app->store().synced_batches() : 0},
      {"listeners", listeners_json(node)},
      {"advertised", advertised_addresses(node)},
      {"flags", membership::to_json(node.cluster().flags())},
      {"unreachable", running ? unreachable : json::array()}};
}

json::object node_brief_with_links(Node& node) {
  json::object brief = node_brief_of(node);
  json::array& links = brief["links"].emplace_array();
  for (const auto& peer : node.cluster().net().states()) links.push_back(link_json(peer));
  return brief;
}

json::array listeners_json(const Node& node) {
  json::array out;
  const std::string& name = node.settings().node_name;
  const auto add = [&](const std::string& interface, int port, const char* protocol,
                       const char* purpose) {
    out.push_back(json::object{{"node", name},
                               {"protocol", protocol},
                               {"interface", interface},
                               {"port", port},
                               {"purpose", purpose}});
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

json::array alarms_json(Node& node) {
  json::array out;
  if (node.app() == nullptr) return out;
  for (const auto& [name, resource] : node.app()->broker().alarms().list())
    out.push_back(json::object{{"type", "resource_limit"}, {"resource", resource}, {"node", name}});
  return out;
}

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

std::string quorum_critical_text(const Node& node, const App& app) {
  const MetadataGroup& group = *app.group();
  const std::string& name = node.settings().node_name;
  const auto is_up = [&](raft::NodeId id) { return id == group.self() || !group.suspected(id); };
  const auto up = [&](const std::vector<raft::NodeId>& voters) {
    return static_cast<std::size_t>(std::count_if(voters.begin(), voters.end(), is_up));
  };
  /// A group of one has nobody to wait for.
  const auto& members = app.broker().catalogue().members();
  const bool witnessed =
      metadata::has_witness(members) &&
      std::ranges::none_of(members, [](const auto& one) { return one.second.out(); });
  const auto critical = [&](const std::vector<raft::NodeId>& voters) {
    if (witnessed && voters.size() == 2 && up(voters) == 2 && voters != group.config().voters)
      return false;
    return voters.size() > 1 &&
           std::find(voters.begin(), voters.end(), group.self()) != voters.end() &&
           up(voters) - 1 < voters.size() / 2 + 1;
  };
  if (const auto voters = group.config().voters; critical(voters))
    return fmt::format(
        "{} of {} disc nodes are up: the cluster's metadata would lose its majority if node {} "
        "failed; "
        "stopped in order, it hands its vote over first",
        up(voters), voters.size(), name);
  /// This node has the only vote: the other replicas are not voters at present, or this replica is
  /// leaving and cannot go yet.
  const auto lone = [&](const metadata::QueueDef& def, const raft::Core& core) {
    const bool shared =
        !def.has_copy(group.self().value) ||
        (def.replicas.size() > 1 && !queue_logs::has_one_vote(def, app.broker().catalogue()));
    return shared && core.config().voters == std::vector{group.self()};
  };
  // The few distinct memberships are checked first, because there may be very many queues.
  if (std::ranges::none_of(group.replica().shared().memberships(), [&](const auto& one) {
        return critical(one.first.voters) || one.first.voters == std::vector{group.self()};
      }))
    return "";
  std::size_t queues = 0;
  const metadata::QueueDef* first = nullptr;
  for (const auto& [vhost, entry] : app.broker().catalogue().vhosts())
    entry.each_queue([&](const metadata::QueueDef& def) {
      const raft::Core* core =
          def.still_has_copy(group.self().value) ? group.replica().core(def.uid) : nullptr;
      if (core == nullptr || !(critical(core->config().voters) || lone(def, *core))) return;
      if (++queues == 1) first = &def;
    });
  if (first == nullptr) return "";
  return fmt::format(
      "{} queues would lose their majority if node {} failed, among them '{}' in vhost '{}'; "
      "stopped "
      "in order, it hands its votes over first",
      queues, name, first->name, first->vhost);
}

}  // namespace warren::server
