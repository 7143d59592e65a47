// A row per node of the cluster: what /api/nodes shows, and the sums behind /api/overview and
// /api/vhosts.

#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <map>

#include "base/release.h"
#include "cluster/metadata/walk.h"
#include "cluster/metadata/zones.h"
#include "node/app/maintenance.h"
#include "node/broker/client.h"
#include "node/broker/publish_holds.h"
#include "node/broker/routing/exchange_types.h"
#include "node/control/admin.h"
#include "node/control/admin_values.h"
#include "node/control/listings/rates.h"
#include "node/control/listings/row_mergers.h"
#include "node/net/client_ports.h"
#include "node/runtime/version.h"
#include "node/stats/leader_view.h"
#include "node/stats/sampler.h"

namespace warren::server {

namespace json = boost::json;

namespace {

/// The exchange types that can be declared, for menus in pages and tools.
json::array exchange_types() {
  json::array out;
  for (const auto& [name, description] : broker::routing::exchange_types())
    out.push_back(json::object{{"name", name}, {"description", description}, {"enabled", true}});
  return out;
}

using Sums = std::map<std::string, VhostSums>;

/// The parts of a row that a caller needs. Without the argument `for`, it gets all of them.
struct NodeRowParts {
  explicit NodeRowParts(std::string_view use)
      : own_figures(use != "overview" && use != "vhosts"),
        overview(use != "nodes" && use != "vhosts"),
        vhosts(use != "nodes") {}

  bool own_figures;
  bool overview;  ///< the listeners, the clients of each virtual host, and the rates of churn
  bool vhosts;
};

/// The sums are given by vhost, because a user may not see every vhost.
json::object vhosts_json(const AdminCall& call, const Sums& sums, const Rates& rates) {
  using V = VhostColumns;
  json::object out;
  for (const auto& [name, sum] : sums) {
    json::object row{
        {"consumers", sum.consumers}, {"connections", sum.connections}, {"channels", sum.channels}};
    const Track* track = rates.wanted() ? rates.sampler()->vhost(name) : nullptr;
    std::array<std::int64_t, V::count> values{};
    values[V::ready] = static_cast<std::int64_t>(sum.ready);
    values[V::unacked] = static_cast<std::int64_t>(sum.unacked);
    values[V::messages] = values[V::ready] + values[V::unacked];
    rates.put(row, V::lengths, values, track, RangeOf::lengths);
    for (const auto& column : V::traffic)
      values[column.at] = track == nullptr ? 0 : track->value(column.at);
    if (rates.wanted()) rates.put(row, V::traffic, values, track, RangeOf::data_rates);
    if (const auto* vhost = call.broker().vhost(name)) {
      json::object done;
      rates.put(done, MessageColumns::stats, values_of(vhost->messages), track, RangeOf::msg_rates,
                V::first_message_count);
      row["message_stats"] = std::move(done);
    }
    out[name] = std::move(row);
  }
  return out;
}

json::object totals(const AdminCall& call, const Sums& sums, const NodeRowParts& parts) {
  const broker::Broker& broker = call.broker();
  const Rates rates(call);
  json::object out;
  out["vhosts"] = vhosts_json(call, sums, rates);
  out["leaders"] = leader_view_json(
      leader_view(broker.queues().leaderless(), broker.failovers(), broker.wall_ms()));
  if (!parts.overview) return out;
  const auto done = values_of(broker.totals.messages);
  json::object& stats = out["message_stats"].emplace_object();
  for (const auto& column : MessageColumns::stats) stats[column.name] = done[column.at];
  rates.put(out["churn_rates"].emplace_object(), NodeColumns::churn, values_of(call.node),
            rates.wanted() ? &rates.sampler()->node() : nullptr, RangeOf::msg_rates);
  return out;
}

json::array cluster_links(Node& node) {
  json::array out;
  const auto& peers = node.app()->group()->replica().peers();
  for (const auto& peer : node.cluster().net().states()) {
    if (!peer.up) continue;
    const auto colon = peer.address.rfind(':');
    out.push_back(json::object{
        {"name", peer.peer.node_name},
        {"peer_addr", peer.address.substr(0, colon)},
        {"peer_port", colon == std::string::npos ? "" : peer.address.substr(colon + 1)},
        {"rtt_ms", peers.round_trip_ms(peer.peer.id)},
        {"stats",
         json::object{{"send_bytes", peer.bytes_sent}, {"recv_bytes", peer.bytes_received}}}});
  }
  return out;
}

json::array applications(const Node& node) {
  return {
      json::object{
          {"name", "rabbit"}, {"description", "RabbitMQ"}, {"version", compatible_version(node)}},
      json::object{{"name", "warren"}, {"description", "Warren"}, {"version", release().version}}};
}

json::array mechanisms(const broker::Broker& broker) {
  json::array out;
  const auto& wanted = broker.options().mechanisms;
  for (const char* name : {"PLAIN", "AMQPLAIN"})
    out.push_back(json::object{{"name", name},
                               {"description", "SASL mechanism"},
                               {"enabled", wanted.empty() || std::find(wanted.begin(), wanted.end(),
                                                                       name) != wanted.end()}});
  return out;
}

json::object long_turns_json(const LongTurns& turns) {
  json::object out;
  for (const auto& [cause, row] : turns.rows())
    if (row.turns > 0 && row.too_long > 0)
      out[cause] = json::object{{"count", row.too_long}, {"worst_us", row.worst_us}};
  return out;
}

json::array web_contexts(const Node& node) {
  json::array out;
  for (const auto& plugin : node.plugin_listeners)
    out.push_back(json::object{{"node", node.settings().node_name},
                               {"description", "RabbitMQ Management"},
                               {"path", "/"},
                               {"ip", plugin.interface},
                               {"protocol", plugin.protocol},
                               {"ssl_opts", json::array{}},
                               {"port", std::to_string(plugin.port)}});
  return out;
}

json::object own_figures(const AdminCall& call) {
  Node& node = call.node;
  const auto& settings = node.settings();
  call.app->check_resources();  // just after startup, nothing has been measured yet
  auto& monitor = call.app->monitor();
  rlimit files{};
  getrlimit(RLIMIT_NOFILE, &files);
  json::array cut;
  for (const auto& peer : node.cluster().net().states())
    if (!peer.up) cut.push_back(json::value(peer.peer.node_name));
  json::object row{
      {"type", node.local_state().type().name()},
      {"os_pid", std::to_string(getpid())},
      {"uptime", node.uptime_ms()},
      {"mem_limit", monitor.memory_limit()},
      {"mem_alarm", monitor.memory_alarm()},
      {"mem_calculation_strategy", "rss"},
      {"disk_free_limit", monitor.disk_limit()},
      {"disk_free_alarm", monitor.disk_alarm()},
      {"fd_total", static_cast<std::uint64_t>(files.rlim_cur)},
      {"sockets_total", call.app->ports().sockets().descriptor_max},
      {"proc_total", kNominalProcessLimit},
      {"run_queue", 0},
      {"processors", static_cast<std::int64_t>(sysconf(_SC_NPROCESSORS_ONLN))},
      {"partitions", std::move(cut)},
      {"net_ticktime", settings.cluster.net_ticktime_ms / 1000},
      {"enabled_plugins", strings_json(node.running_plugins())},
      {"applications", applications(node)},
      {"auth_mechanisms", mechanisms(call.broker())},
      {"log_files", strings_json(node.log().places())},
      {"db_dir", settings.data_dir},
      {"config_files", strings_json(node.config().files())},
      {"cluster_links", cluster_links(node)},
      {"rates_mode", settings.http.rates_mode},
      {"being_drained", call.app->maintenance().draining()},
      {"standing", call.app->group()->standings().of(call.app->group()->self()).name()},
      {"queues_led", call.broker().queues().served().size()},
      {"long_turns", long_turns_json(node.loop().long_turns())}};
  const Rates rates(call);
  const Track* track = rates.wanted() ? &rates.sampler()->node() : nullptr;
  const auto values = values_of(node);
  rates.put(row, NodeColumns::stats, values, track, RangeOf::node_stats);
  if (rates.wanted()) rates.put(row, NodeColumns::churn, values, track, RangeOf::node_stats);
  // Counters of RabbitMQ's own store and runtime, which tools expect to find.
  static constexpr Column kNone[] = {{"gc_num", 0},
                                     {"gc_bytes_reclaimed", 0},
                                     {"io_reopen_count", 0},
                                     {"io_seek_count", 0},
                                     {"mnesia_ram_tx_count", 0},
                                     {"mnesia_disk_tx_count", 0},
                                     {"msg_store_read_count", 0},
                                     {"msg_store_write_count", 0},
                                     {"queue_index_read_count", 0},
                                     {"queue_index_write_count", 0}};
  rates.put(row, kNone, std::array<std::int64_t, 1>{}, nullptr, RangeOf::node_stats);
  for (const char* name :
       {"io_read_avg_time", "io_write_avg_time", "io_sync_avg_time", "io_seek_avg_time"}) {
    row[name] = 0.0;
    if (rates.wanted()) row[std::string(name) + "_details"] = json::object{{"rate", 0.0}};
  }
  if (const std::int64_t syncs = values[NodeColumns::io_sync_count]; syncs > 0)
    row["io_sync_avg_time"] =
        call.app->committer().sync_times()->sum_s() * 1000 / static_cast<double>(syncs);
  if (const auto* self = call.broker().catalogue().find_member(call.app->group()->self().value))
    if (const auto zone = metadata::zone_of(*self); !zone.empty()) row["zone"] = zone;
  return row;
}

/// Adds up the virtual hosts of this node in steps. A queue that has not changed is not visited.
class VhostSummation {
 public:
  explicit VhostSummation(bool with_clients) : has_clients_(!with_clients) {}

  /// Returns false after the last step.
  bool step(const AdminCall& call) {
    if (!has_clients_) {
      has_clients_ = !sessions_.some(call.broker().sessions(), 64,
                                     [this](auto, const auto* session) { add_client(*session); });
      return true;
    }
    if (!has_recounted_) {
      has_recounted_ = !call.broker().alarms().holds().sizes().recount_some(recounted_to_);
      return true;
    }
    const metadata::Catalogue& catalogue = call.broker().catalogue();
    if (!call.args.contains("vhost"))
      return vhosts_.some(catalogue.vhosts(), 64,
                          [&](const auto&, const auto& vhost) { add_queues(call, vhost); });
    if (const auto* vhost = catalogue.find_vhost(call.vhost())) add_queues(call, *vhost);
    return false;
  }

  const Sums& sums() const { return sums_; }

 private:
  void add_client(const broker::Client& session) {
    if (session.vhost_name().empty()) return;  // not opened yet
    VhostSums& sum = sums_[session.vhost_name()];
    ++sum.connections;
    sum.channels += session.info().channels;
  }

  void add_queues(const AdminCall& call, const metadata::Vhost& vhost) {
    const std::string& name = vhost.def.name;
    // A vhost's counters stay in the totals when its last queue or client has left this node.
    const auto* runtime = call.broker().vhost(name);
    if (vhost.queues.empty() &&
        (runtime == nullptr || values_of(runtime->messages) == MessageValues{}))
      return;
    const broker::VhostCounts counts = call.broker().alarms().holds().sizes().counts_of(name);
    VhostSums& sum = sums_[name];
    sum.ready = counts.ready;
    sum.unacked = counts.unacked;
    sum.consumers = counts.consumers;
  }

  Sums sums_;
  bool has_clients_, has_recounted_{false};
  metadata::Walk<std::uint64_t> sessions_;
  metadata::QueueUid recounted_to_{0};
  metadata::Walk<std::string> vhosts_;
};

json::object node_row(const AdminCall& call, const NodeRowParts& parts, const Sums& sums) {
  json::object row = parts.own_figures ? own_figures(call) : json::object();
  row["name"] = call.node.settings().node_name;
  row["running"] = true;
  if (parts.own_figures || parts.overview) {
    row["exchange_types"] = exchange_types();
    row["contexts"] = web_contexts(call.node);
  }
  if (parts.overview) row["listeners"] = listeners_json(call.node);
  if (parts.vhosts) row["totals"] = totals(call, sums, parts);
  return row;
}

void list_nodes(AdminCall& call) {
  const NodeRowParts parts(call.text("for"));
  call.in_slices("list_nodes", [parts, summation = VhostSummation(parts.overview)](
                                   const AdminCall& call) mutable {
    if (parts.vhosts && summation.step(call)) return true;
    call.sink->row(node_row(call, parts, summation.sums()));
    return false;
  });
}

/// This node's part of the cluster's totals, for the history that each member keeps.
void member_totals(AdminCall& call) {
  const auto sampler = Sampler::of(call.node).shared_from_this();
  const auto age_ms = sampler->history().age_ms();
  if (!age_ms) return call.sink->fail(Errc::unavailable, "this node has no current samples");
  call.in_slices("samples", [sampler, age_ms,
                             walk = metadata::Walk<std::string>()](const AdminCall& call) mutable {
    if (walk.some(call.broker().catalogue().vhosts(), 16,
                  [&](const std::string& name, const auto&) {
                    if (const auto row = sampler->history().own_row(name); !row.empty())
                      call.sink->row(row);
                  }))
      return true;
    // The poll waits for the news of new leaders, so it needs only the queues that have none.
    const LeaderView view = leader_view(call.broker().queues().leaderless(), {}, 0);
    call.sink->done(json::object{{"age_ms", *age_ms}, {"leaders", leader_view_json(view)}});
    return false;
  });
}

}  // namespace

json::object absent_node_row(const metadata::MemberDef& member) {
  json::object row{{"name", member.name},
                   {"type", member.witness ? "witness"
                            : member.ram   ? "ram"
                                           : "disc"},
                   {"running", false}};
  if (const auto zone = metadata::zone_of(member); !zone.empty()) row["zone"] = zone;
  return row;
}

void add_node_methods(AdminTable& table) {
  table["list_nodes"] = cluster_list(Needs::app, list_nodes, merge_node_rows);
  table["member_totals"] = reading(Needs::app, member_totals);
  table["reset_samples"] = {Needs::app, [](AdminCall& call) {
                              if (call.node.sampler) call.node.sampler->forget();
                              call.sink->done(boost::json::object{});
                            }};
}

}  // namespace warren::server
