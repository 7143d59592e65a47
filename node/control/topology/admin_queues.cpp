// Queue listings: complete rows, or only the keys that a listing is sorted by.

#include <algorithm>
#include <limits>
#include <set>
#include <utility>

#include "base/plumbing/json_reader.h"
#include "cluster/metadata/walk.h"
#include "cluster/raft/quorum.h"
#include "node/broker/definitions/former_arguments.h"
#include "node/broker/oversight/queue_protection.h"
#include "node/broker/publish_holds.h"
#include "node/broker/routing/mqtt_bindings.h"
#include "node/control/admin.h"
#include "node/control/admin_values.h"
#include "node/control/copies/admin_copies.h"
#include "node/control/listings/rates.h"
#include "node/control/listings/row_mergers.h"
#include "node/control/repair/admin_damage.h"
#include "node/control/views/queue_account.h"
#include "node/control/views/unserved_queues.h"
#include "node/queues/logs/confirm_discs.h"
#include "node/queues/logs/queue_groups.h"
#include "node/runtime/compat_level.h"
#include "node/stats/name_filter.h"
#include "node/stats/queue_columns.h"
#include "node/stats/sampler.h"

namespace warren::server {

namespace json = boost::json;

namespace {

std::string name_of(const metadata::PolicyDef* policy) {
  return policy == nullptr ? "" : policy->name;
}

/// The queue's confirm-after value. A confirm always waits for at least a majority of the discs.
std::string confirm_after(const Node& node, const metadata::QueueDef& def,
                          const broker::AppliedPolicies& policies) {
  if (!def.durable) return "";
  std::string said;
  if (policies.policy != nullptr || policies.operator_policy != nullptr)
    said = broker::effective_copies(def, policies).confirm_after;
  if (said.empty()) said = node.settings().queues.confirm_after;
  return said == "all-disc" ? said : "majority-disc";
}

/// The discs that a confirm of a queue served here waits for.
std::size_t confirm_discs(const AdminCall& call, const metadata::QueueDef& def) {
  if (!def.moves()) return def.durable && !def.exclusive ? 1 : 0;
  const auto discs = call.app->queue_groups().confirms().discs_of(def.uid);
  return discs ? discs->discs : 0;
}

/// What every member knows of a queue.
json::object definition_row(const Node& node, const metadata::QueueDef& def) {
  const auto policies = node.app()->broker().policies_for(def);
  const bool has_level_4 = std::max(def.level, compat_level(node)) >= metadata::CompatLevel::v4_2;
  FieldTable arguments = def.arguments;
  if (has_level_4 && arguments.find("x-queue-type") == nullptr)
    arguments.set("x-queue-type", FieldValue(metadata::queue_type_name(def.type)));
  json::object row{
      {"name", def.name},
      {"vhost", def.vhost},
      {"durable", def.durable},
      {"auto_delete", def.auto_delete},
      {"exclusive", def.exclusive},
      {"arguments", table_json(arguments)},
      {"policy", name_of(policies.policy)},
      {"operator_policy", name_of(policies.operator_policy)},
      {"protected", broker::protecting_policy(def, policies) != nullptr},
      {"confirm_after", confirm_after(node, def, policies)},
      {"effective_policy_definition", parsed_json(broker::effective_policy_definition(policies))}};
  if (!def.former.empty()) {
    row["former_arguments"] = broker::former_arguments_json(def);
    const auto last =
        std::ranges::max_element(def.former, {}, &metadata::FormerArguments::last_used_ms);
    if (last->last_used_ms != 0) row["former_arguments_used_at"] = last->last_used_ms;
  }
  if (!has_level_4) return row;
  row["compat_level"] = compat_level_name(def.level);
  if (def.type != metadata::QueueType::quorum) return row;
  const auto limit = broker::effective_settings(def, policies).delivery_limit;
  row["delivery_limit"] = limit ? json::value(*limit) : json::value("unlimited");
  return row;
}

}  // namespace

json::object queue_row(const AdminCall& call, const broker::ServedQueue& queue,
                       const Rates& rates) {
  const auto* known = call.broker().catalogue().find_queue(queue.def().uid);
  const auto& def = known == nullptr ? queue.def() : *known;  // the replicas may have changed
  const auto stats = queue.stats();
  const std::string& node = call.node.settings().node_name;
  // Messages that are still ready after a turn could not be delivered, so the consumers are at
  // their limits.
  const double capacity = stats.consumers == 0 || stats.ready != 0 ? 0.0 : 1.0;
  json::object row = definition_row(call.node, def);
  row.insert(
      {{"pid", queue_pid(call.node, def.uid)},
       {"type", broker::routing::is_mqtt_qos0_queue(def) ? "rabbit_mqtt_qos0_queue"
                                                         : metadata::queue_type_name(def.type)},
       {"messages_ready_ram", stats.ready_ram},
       {"messages_unacknowledged_ram", stats.unacked_ram},
       {"messages_ram", stats.ready_ram + stats.unacked_ram},
       {"messages_persistent", stats.persistent},
       {"messages_paged_out", stats.ready + stats.unacked - stats.ready_ram - stats.unacked_ram},
       {"message_bytes_paged_out",
        stats.ready_bytes + stats.unacked_bytes -
            std::min(stats.ready_bytes + stats.unacked_bytes, stats.bytes_ram)},
       {"message_bytes", stats.ready_bytes + stats.unacked_bytes},
       {"message_bytes_ready", stats.ready_bytes},
       {"message_bytes_unacknowledged", stats.unacked_bytes},
       {"message_bytes_ram", stats.bytes_ram},
       {"message_bytes_persistent", stats.persistent_bytes},
       {"stored_bytes", stats.stored_bytes},
       {"held", call.broker().alarms().holds().reason(def.uid)},
       {"disk_reads", 0},
       {"disk_writes", 0},
       {"consumers", stats.consumers},
       {"consumer_utilisation", capacity},
       {"consumer_capacity", capacity},
       {"memory", stats.memory_bytes},
       {"state", is_damaged_here(call.node, def) ? "damaged" : stats.state},
       {"confirm_discs", confirm_discs(call, def)},
       {"node", node},
       {"leader", node},
       {"members", strings_json(def.moves() ? copy_names(call, def) : std::vector{node})},
       {"online", strings_json(def.moves() ? copy_names(call, def, true) : std::vector{node})},
       {"slave_pids", mirror_pids(call, def, false)},
       {"synchronised_slave_pids", mirror_pids(call, def, true)}});
  row["mirror_pids"] = row["slave_pids"];  // two names for each
  row["synchronised_mirror_pids"] = row["synchronised_slave_pids"];
  row["head_message_timestamp"] =
      stats.head_timestamp ? json::value(*stats.head_timestamp) : json::value(nullptr);
  put_queue_account(row, def, stats, call.node.loop().wall_ms());
  constexpr Millis kIdleMs = 1'000;
  if (call.node.loop().wall_ms() - stats.idle_since >= kIdleMs)
    row["idle_since"] = stats.idle_since;
  row["owner_pid"] = nullptr;
  if (def.exclusive)
    if (auto owner = call.broker().sessions().find(def.owner_connection);
        owner != call.broker().sessions().end()) {
      row["owner_pid"] = connection_pid(call.node, *owner->second);
      row["owner_pid_details"] = json::object{{"name", owner->second->name()},
                                              {"peer_host", owner->second->peer().peer_host},
                                              {"peer_port", owner->second->peer().peer_port}};
    }
  const auto values = values_of(stats);
  const Past past = rates.wanted() ? rates.sampler()->queues().past(def.uid) : Past{};
  rates.put(row, QueueColumns::lengths, values, past, RangeOf::lengths);
  json::object done;
  // The management API omits counters that are zero, which for most queues is all of them.
  if (!rates.wanted() || stats.counters != broker::QueueCounters{})
    rates.put(done, QueueColumns::stats, values, past, RangeOf::msg_rates);
  row["message_stats"] = std::move(done);
  row["exclusive_consumer_tag"] = stats.exclusive_consumer_tag;
  row["exclusive_consumer_pid"] = nullptr;
  if (!stats.exclusive_consumer_tag.empty())
    for (const auto& consumer : queue.consumers())
      if (consumer.spec.exclusive)
        row["exclusive_consumer_pid"] = consumer_pid(call.node, consumer.spec);
  row["single_active_consumer_tag"] = stats.single_active_tag;
  return row;
}

json::object down_row(Node& node, const metadata::QueueDef& def, const std::string& home) {
  json::object row = definition_row(node, def);
  row.insert({{"type", metadata::queue_type_name(def.type)}, {"node", home}, {"state", "down"}});
  row["counts"] = "unknown";
  const App& app = *node.app();
  const auto& catalogue = app.broker().catalogue();
  Millis silent = -1;  // the shortest silence of a missing node, whose loss stopped the queue
  const auto answers = [&](std::uint64_t id) {
    const raft::NodeId peer(id);
    const auto* member = catalogue.find_member(id);
    const bool asked_in_vain = member != nullptr && member->name == home;
    if (peer == app.group()->self() ||
        (!asked_in_vain && app.group()->standings().can(peer, membership::Ability::run)))
      return true;
    const Millis ms = app.group()->replica().peers().silence_ms(peer, node.loop().steady_ms());
    silent = silent < 0 ? ms : std::min(silent, ms);
    return false;
  };
  json::array members, online;
  for (const std::uint64_t copy : def.replicas) {
    const auto* member = catalogue.find_member(copy);
    if (member == nullptr) continue;
    members.emplace_back(member->name);
    if (answers(copy)) online.emplace_back(member->name);
  }
  if (!def.moves() && def.home != 0) answers(def.home);
  if (silent >= 0) row["stale_since"] = node.loop().wall_ms() - silent;
  if (!def.moves()) return row;
  // As in RabbitMQ, only a quorum queue can be in `minority`. An unserved classic queue is `down`.
  const bool quorum = def.type == metadata::QueueType::quorum;
  if (quorum && !online.empty() && !raft::is_majority(online.size(), def.replicas.size()))
    row["state"] = "minority";
  if (is_damaged_here(node, def)) row["state"] = "damaged";
  if (app.broker().queues().faults().is_out_of_service(def.uid)) row["state"] = "crashed";
  row["members"] = std::move(members);
  row["online"] = std::move(online);
  return row;
}

namespace {

/// No node lists a queue that has no leader, or whose last leader has left the cluster. A
/// cluster-wide listing shows it as the asked node sees it.
bool leaderless(const AdminCall& call, const metadata::QueueDef& def) {
  if (!def.moves() || call.flag("local_only") || call.flag("local") || call.flag("online"))
    return false;
  const std::uint64_t leader = call.broker().queues().leader_of(def.uid);
  return leader == 0 || call.broker().catalogue().find_member(leader) == nullptr;
}

/// The lag of the replicas on other nodes.
json::array copies_json(const AdminCall& call, const metadata::QueueDef& def) {
  json::array out;
  for (const auto& [node, lag] : copy_lags(call, def))
    out.push_back(json::object{{"node", node}, {"lag_entries", lag}});
  return out;
}

/// The row of a queue that lives here, or of one that nobody leads.
void show(const AdminCall& call, const metadata::QueueDef& def, const Rates& rates) {
  if (auto queue = call.broker().queues().served(def.uid)) {
    json::object row = queue_row(call, *queue, rates);
    if (call.args.contains("name"))
      row["copies"] = copies_json(call, def);  // a request for one queue gets details
    call.sink->row(row);
  } else if (leaderless(call, def)) {
    call.sink->row(down_row(call.node, def, ""));
  }
}

void show(const AdminCall& call, const std::string& vhost, const std::string& name) {
  if (const auto* def = call.broker().catalogue().find_queue(vhost, name))
    show(call, *def, Rates(call));
}

/// Lists the queues in `names`, given as [[vhost, name], ...]. Deleted queues are omitted.
void list_named(const AdminCall& call, const json::array& names) {
  call.in_slices("list_queues", [names, at = std::size_t{0}](const AdminCall& call) mutable {
    if (at == names.size()) return false;
    const auto* pair = names[at++].if_array();
    if (pair != nullptr && pair->size() == 2 && (*pair)[0].is_string() && (*pair)[1].is_string())
      show(call, std::string((*pair)[0].get_string()), std::string((*pair)[1].get_string()));
    return true;
  });
}

void list_queues(AdminCall& call) {
  // In a larger cluster, the merger adds the estimates.
  if (call.node.cluster().members().size() <= 1) call.sink = with_estimated_counts(call).sink;
  if (call.flag("offline"))  // the queues of silent members are added later
    return call.in_slices("list_queues", [walk = metadata::VhostWalk<>(call.vhosts())](
                                             const AdminCall& call) mutable {
      return walk.some(call.broker().catalogue(), &metadata::Vhost::queues, 64,
                       [&](const auto&, const auto& def) {
                         if (!call.broker().queues().served(def.uid) && leaderless(call, def))
                           call.sink->row(down_row(call.node, def, ""));
                       });
    });
  if (call.args.contains("name")) {  // only this one
    show(call, call.vhost(), call.text("name"));
    return call.sink->done(json::object{});
  }
  if (const auto* names = call.args.if_contains("names"); names != nullptr && names->is_array())
    return list_named(call, names->get_array());
  call.in_slices(
      "list_queues", [walk = metadata::VhostWalk<>(call.vhosts())](const AdminCall& call) mutable {
        return walk.some(call.broker().catalogue(), &metadata::Vhost::queues, 1,
                         [&](const auto&, const auto& def) { show(call, def, Rates(call)); });
      });
}

/// Both arguments together mean all queues.
void drop_online_with_offline(json::object& args) {
  if (flag_in(args, "online") && flag_in(args, "offline"))
    for (const char* both : {"online", "offline"}) args.erase(both);
}

/// A queue is unresponsive when it has no leader or its node is silent, which is to say offline.
void list_unresponsive_queues(AdminCall& call) {
  call.args["offline"] = true;
  handle_admin_call(call.node, "list_queues", std::move(call.args), call.sink);
}

// ---- keys only ----------------------------------------------------------------------------------

/// The sort keys of this node's queues: the first `limit` rows of [vhost, name, key], ordered by
/// `column`. The caller merges the keys of all members, and then requests the full rows that it
/// needs.
struct Ranks {
  const NameFilter names;
  const std::optional<std::size_t> rate;
  const std::optional<FigureColumn> column;
  Ranking<char> best;
  bool reverse;
  std::set<std::string, std::less<>> vhosts;
  std::optional<metadata::QueueUid> last{};  ///< the last queue visited

  bool some(const AdminCall& call);
  void look(const AdminCall& call, metadata::QueueUid uid, const broker::ServedQueue& queue,
            QueueSamples::Rows::const_iterator& row);
  SortKey key_of(const broker::ServedQueue& queue, const QueueSample* look,
                 const Track* track) const;
};

SortKey Ranks::key_of(const broker::ServedQueue& queue, const QueueSample* look,
                      const Track* track) const {
  if (rate) return SortKey::of(track == nullptr ? 0.0 : track->rate(*rate));
  if (!column) return {};
  if (look != nullptr && column->is_age) return age_key(look->progress);
  if (look == nullptr || column->number == nullptr) return column->key(queue.stats());
  return SortKey::of(column->number(look->figures, look->counters));
}

/// Visits a few queues, and returns false after the last. Queues are visited in the direction of
/// the sort. Names often follow declaration order, so few entries with equal keys then need
/// replacing.
bool Ranks::some(const AdminCall& call) {
  constexpr std::size_t kStep = 64;
  const auto& queues = call.broker().queues().served();
  QueueSamples::Rows::const_iterator row;
  if (call.node.sampler) row = call.node.sampler->queues().rows().end();
  if (reverse) {
    auto at = last ? queues.lower_bound(*last) : queues.end();
    for (std::size_t n = 0; n < kStep && at != queues.begin(); ++n) {
      --at;
      look(call, at->first, *at->second, row);
      last = at->first;
    }
    return at != queues.begin();
  }
  auto at = last ? queues.upper_bound(*last) : queues.begin();
  for (std::size_t n = 0; n < kStep && at != queues.end(); ++n, ++at) {
    look(call, at->first, *at->second, row);
    last = at->first;
  }
  return at != queues.end();
}

/// With many queues, the sampler's last figures are read instead, because they are stored together.
/// `row` is the previous queue's row, which is usually next to this queue's.
void Ranks::look(const AdminCall& call, metadata::QueueUid uid, const broker::ServedQueue& queue,
                 QueueSamples::Rows::const_iterator& row) {
  constexpr std::size_t kMany = 1000;
  const QueueSample* seen = nullptr;
  const Track* track = nullptr;
  if (call.node.sampler && rate) {
    track = call.node.sampler->queues().track(uid);
  } else if (call.node.sampler && call.broker().queues().served().size() > kMany) {
    const auto& rows = call.node.sampler->queues().rows();
    if (row != rows.end() && (!reverse || row != rows.begin())) reverse ? --row : ++row;
    if (row == rows.end() || row->first != uid) row = rows.find(uid);
    if (row != rows.end()) seen = row->second.look.get();
  }
  const SortKey key = key_of(queue, seen, track);
  if (!best.takes(key)) return;
  const auto& def = queue.def();
  if (!def.delays && best.takes(key, def.vhost, def.name) && vhosts.contains(def.vhost) &&
      names.wants(def.name))
    best.add(key, {def.vhost, def.name}, 0);
}

json::value key_json(const SortKey& key) {
  if (key.kind == SortKey::Kind::none) return nullptr;
  return key.kind == SortKey::Kind::number ? json::value(key.number) : json::value(key.text);
}

void list_queue_ranks(AdminCall& call) {
  const auto limit = call.number("limit", 0);
  const auto vhosts = call.vhosts();
  auto ranks = std::make_shared<Ranks>(
      Ranks{NameFilter(call.text("filter"), call.flag("use_regex")),
            rate_column(call.text("sort")),
            figure_column(call.text("sort")),
            Ranking<char>(limit <= 0 ? std::numeric_limits<std::size_t>::max()
                                     : static_cast<std::size_t>(limit),
                          call.flag("reverse")),
            call.flag("reverse"),
            {vhosts.begin(), vhosts.end()}});
  call.in_slices("list_queue_ranks", [ranks, read = false](const AdminCall& call) mutable {
    if (!read) {
      read = !ranks->some(call);
      return true;
    }
    if (ranks->best.empty()) return false;
    const auto next = ranks->best.take();
    call.sink->row(
        {{"vhost", next.place.vhost}, {"name", next.place.name}, {"key", key_json(next.key)}});
    return true;
  });
}

}  // namespace

void add_queue_methods(AdminTable& table) {
  table["list_queues"] = cluster_list(Needs::app_and_vhost, list_queues, merge_queue_rows);
  table["list_queues"].awaits = Awaits::leaders;
  table["list_queues"].normalise = drop_online_with_offline;
  table["list_unresponsive_queues"] = reading(Needs::nothing, list_unresponsive_queues);
  table["member_copy_counts"] = reading(Needs::app, member_copy_counts);
  table["list_queue_ranks"] =
      cluster_list(Needs::app_and_vhost, list_queue_ranks, merge_queue_ranks);
}

}  // namespace warren::server
