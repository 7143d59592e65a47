// Control methods about copies of queues and of the metadata. Those of queues with one copy, on its home, are answered
// as RabbitMQ 3.10.8 answers for a quorum queue with one member.

#include "cluster/balancing/controls.h"
#include "cluster/metadata/zones.h"
#include "node/access/patterns.h"
#include "node/app/maintenance.h"
#include "node/control/listings/row_mergers.h"
#include "node/queues/logs/group_members.h"
#include "node/control/admin.h"
#include "node/control/members/cluster_status.h"
#include "node/control/verdict/verdict_survey.h"
#include "node/control/copies/admin_copies.h"
#include "node/control/admin_values.h"
#include "node/app/app.h"
#include "node/control/listings/await_leaders.h"
#include "node/control/copies/copy_lag.h"

#include <fmt/format.h>

#include <algorithm>

namespace warren::server {

namespace {

namespace json = boost::json;
using metadata::QueueDef;
using metadata::ChangeReplica;
using metadata::QueueType;

constexpr const char* kOneCopy = "this queue has one copy, which cannot be moved";

std::string home_of(const AdminCall& call, const QueueDef& def) {
  const auto* member = call.broker().catalogue().find_member(def.home);
  return member == nullptr ? call.node.settings().node_name : member->name;
}

bool is_member(const AdminCall& call, const std::string& node) {
  return node == call.node.settings().node_name || call.broker().catalogue().find_member(node) != nullptr;
}

/// The quorum queue that is asked about; else answers the call with `missing` or `classic`.
const QueueDef* quorum_queue(AdminCall& call, std::string missing, std::string classic) {
  const QueueDef* def = call.broker().catalogue().find_queue(call.vhost(), call.text("name"));
  if (def == nullptr) {
    call.sink->fail(Errc::not_found, std::move(missing));
  } else if (def->type != QueueType::quorum) {
    call.sink->fail(Errc::invalid_argument, std::move(classic));
    def = nullptr;
  }
  return def;
}

// ---- one queue ----------------------------------------------------------------------------------

void quorum_status(AdminCall& call) {
  const auto* def = quorum_queue(call, fmt::format("no queue '{}' in vhost '{}'", call.text("name"), call.vhost()),
                                 "Cannot get quorum status of a classic queue");
  if (def == nullptr) return;
  if (def->moves()) return show_copies(call, *def);
  const auto queue = call.broker().queues().endpoint(def->uid);
  call.sink->row({{"Node Name", home_of(call, *def)}, {"Raft State", queue && queue->reachable() ? "leader" : "noproc"},
                  {"Membership", "voter"}, {"Term", 1}, {"Machine Version", 1}});
  done(call);
}

/// Of calls that may add copies.
void changed(AdminCall& call) {
  if (call.text("membership") != "non_voter") return done(call);
  call.sink->done(json::object{{"warnings", json::array{"--membership non_voter has no effect: a new copy gets its vote when it is up to date"}}});
}

void add_member(AdminCall& call) {
  const auto* def = quorum_queue(call, "not_found", "Cannot add members to a classic queue");
  if (def == nullptr) return;
  if (def->moves())
    return change_copy(call, *def, call.text("node"), ChangeReplica::What::add, [call](const Result<void>& result) mutable {
      result ? changed(call) : call.sink->fail(result.error());
    });
  if (home_of(call, *def) == call.text("node")) return done(call);
  if (!is_member(call, call.text("node"))) return call.sink->fail(Errc::unavailable, "node_not_running");
  call.sink->fail(Errc::conflict, kOneCopy);
}

void delete_member(AdminCall& call) {
  const auto* def = quorum_queue(call, "not_found", "Cannot add members to a classic queue");
  if (def == nullptr) return;
  if (def->moves()) return remove_copy(call, *def, call.text("node"));
  if (home_of(call, *def) == call.text("node")) return call.sink->fail(Errc::conflict, "last_node");
  done(call);
}

void transfer_leadership(AdminCall& call) {
  const auto* def = call.broker().catalogue().find_queue(call.vhost(), call.text("name"));
  if (def != nullptr && def->moves())  // also classic queues and streams; a new one is about to get its first leader
    return await_leaders(call.node, {def->uid}, [call, uid = def->uid]() mutable {
      if (!call.goes_on()) return;
      const auto* now = call.broker().catalogue().find_queue(uid);
      now != nullptr ? hand_over_lead(call, *now, call.text("node")) : call.sink->fail(Errc::not_found, "not_found");
    });
  def = quorum_queue(call, "not_found", "Cannot transfer leadership of a classic queue");
  if (def == nullptr) return;
  if (home_of(call, *def) != call.text("node")) return call.sink->fail(Errc::conflict, kOneCopy);
  done(call);
}

/// Nothing is kept back: what a queue's log no longer needs is given back by itself.
void reclaim_memory(AdminCall& call) {
  if (quorum_queue(call, fmt::format("Target queue was not found in virtual host '{}'", call.vhost()),
                   "This operation is not applicable to classic queues") != nullptr)
    done(call);
}

/// The copies of a queue fetch by themselves what they lack: the call waits for that.
/// 3.10.8 takes the end of what is not under way for a success.
template <bool begin>
void synchronise(AdminCall& call) {
  const auto* def = call.broker().catalogue().find_queue(call.vhost(), call.text("name"));
  if (def == nullptr) return call.sink->fail(Errc::not_found, "not_found");
  if (def->type == QueueType::quorum) return call.sink->fail(Errc::conflict, "quorum_queue_not_supported");
  if (begin && def->replicas.size() > 1)
    return await_no_reason(call, "time is up", [uid = def->uid](const AdminCall& again, LagAnswer answer) {
      if (again.broker().catalogue().find_queue(uid) == nullptr) return again.sink->fail(Errc::not_found, "not_found");
      ask_lag(again, {membership::Need::all_copies, uid}, std::move(answer));
    });
  if (begin) return call.sink->fail(Errc::conflict, "not_mirrored");
  call.sink->done(json::object{{"message", "not_syncing"}});
}

// ---- all queues ---------------------------------------------------------------------------------

/// Calls `each` for the queues whose vhost and name fit the call's patterns; false when a pattern is wrong.
template <class Each>
bool for_queues(AdminCall& call, Each each) {
  const std::string vhosts = call.text("vhost_pattern", ".*"), queues = call.text("queue_pattern", ".*");
  for (const std::string& pattern : {vhosts, queues})
    if (auto valid = access::check_pattern(pattern); !valid) {
      call.sink->fail(valid.error());
      return false;
    }
  access::Patterns patterns;
  for (const auto& [name, vhost] : call.broker().catalogue().vhosts()) {
    if (!patterns.matches(vhosts, name)) continue;
    for (const auto& [queue, def] : vhost.queues)
      if (patterns.matches(queues, queue)) each(*def);
  }
  return true;
}

template <class Each>
bool for_quorum_queues(AdminCall& call, Each each) {
  return for_queues(call, [&each](const QueueDef& def) {
    if (def.type == QueueType::quorum) each(def);
  });
}

void one_row(AdminCall& call, const QueueDef& def, std::string result) {
  if (result == "ok" && call.flag("errors_only")) return;
  call.sink->row({{"vhost", def.vhost}, {"name", def.name}, {"size", std::max<std::size_t>(1, def.replicas.size())},
                  {"result", std::move(result)}});
}

/// What to do with a queue next: the node whose copy is added or removed, or the words for its row; none = no row yet.
struct Step {
  std::string node;
  ChangeReplica::What what{ChangeReplica::What::add};
  std::string result;
};
using NextStep = std::function<Step(const QueueDef&)>;

/// Changes the copies of one queue behind the other, a row for each.
void change_copies(const std::shared_ptr<AdminCall>& call, const std::shared_ptr<std::vector<metadata::QueueUid>>& queues,
                   const NextStep& next, const std::function<void(AdminCall&)>& then = changed) {
  if (call->node.app() != call->app) return call->sink->fail(Errc::unavailable, "the broker on this node was stopped");
  const auto go_on = [call, queues, next, then] {
    later(call->node, call->sink, 0, [call, queues, next, then] { change_copies(call, queues, next, then); });
  };
  if (queues->empty()) return then(*call);
  const auto* def = call->broker().catalogue().find_queue(queues->back());
  const Step step = def == nullptr ? Step{} : next(*def);
  if (step.node.empty()) {
    if (def != nullptr && !step.result.empty()) one_row(*call, *def, step.result);
    queues->pop_back();
    return go_on();
  }
  change_copy(*call, *def, step.node, step.what, [call, queues, go_on](const Result<void>& result) {
    const auto* now = call->broker().catalogue().find_queue(queues->back());
    if (!result && now != nullptr) one_row(*call, *now, "error: " + result.error().text);
    if (!result) queues->pop_back();
    go_on();
  });
}

/// A row for each of these queues when its copy on the named node has gone.
void await_copies_gone(const AdminCall& call, const std::shared_ptr<std::vector<metadata::QueueUid>>& queues) {
  await_no_reason(call, "time is up", [queues](AdminCall again, const LagAnswer& answer) {
    constexpr int kAtOnce = 250;
    for (int n = 0; n < kAtOnce && !queues->empty(); ++n, queues->pop_back()) {
      const Leaving now = copy_leaving(again, queues->back(), again.text("node"));
      if (now == Leaving::waits) break;
      if (const auto* def = again.broker().catalogue().find_queue(queues->back()))
        one_row(again, *def, now == Leaving::over ? "ok" : fmt::format("error: {}", kCopyStuck));
    }
    answer(queues->empty() ? "" : fmt::format("of {} queues {}", queues->size(), kCopyWaits));
  });
}

/// The named node gets, or loses, a copy of each.
void change_copies_on(AdminCall& call, std::vector<metadata::QueueUid> queues, ChangeReplica::What what) {
  const auto shared = std::make_shared<AdminCall>(call);
  const auto leaving = std::make_shared<std::vector<metadata::QueueUid>>();
  const auto next = [shared, leaving, node = call.text("node"), what](const QueueDef& def) {
    const auto* member = shared->broker().catalogue().find_member(std::string_view(node));
    const bool has = member != nullptr && def.has_copy(member->id);
    if (has != (what == ChangeReplica::What::add)) return Step{node, what, {}};
    if (has) return Step{.result = "ok"};
    leaving->push_back(def.uid);
    return Step{};
  };
  change_copies(shared, std::make_shared<std::vector<metadata::QueueUid>>(std::move(queues)), next,
                [leaving](AdminCall& asked) { leaving->empty() ? changed(asked) : await_copies_gone(asked, leaving); });
}

void grow(AdminCall& call) {
  const std::string node = call.text("node");
  // As 3.10.8: a node that is not there gets nothing, and nothing is said. "even": no queue has two copies.
  const bool even = call.text("strategy", "all") != "all";
  std::vector<metadata::QueueUid> queues;
  const auto* member = call.broker().catalogue().find_member(std::string_view(node));
  if (!for_quorum_queues(call, [&](const QueueDef& def) {
        if (!is_member(call, node)) return;
        if (!def.moves() && !even && home_of(call, def) != node) one_row(call, def, fmt::format("error: {}", kOneCopy));
        const bool has = member != nullptr && def.has_copy(member->id);
        if (def.moves() && !has && (!even || def.replicas.size() % 2 == 0)) queues.push_back(def.uid);
      }))
    return;
  change_copies_on(call, std::move(queues), ChangeReplica::What::add);
}

/// The disc node with the fewest copies that has none of this queue yet, in the zone with the fewest of its copies;
/// null when there is none.
const metadata::MemberDef* place_for_copy(const AdminCall& call, const QueueDef& def) {
  const auto& shares = call.broker().catalogue().queue_shares().copies();
  const auto load = [&](std::uint64_t member) { return shares.contains(member) ? shares.at(member) : 0; };
  const auto rank = [&](const metadata::MemberDef& member) {
    const auto zone = metadata::zone_of(member);
    const auto mates = std::ranges::count_if(def.replicas, [&](std::uint64_t id) {
      const auto* other = call.broker().catalogue().find_member(id);
      return !zone.empty() && other != nullptr && metadata::zone_of(*other) == zone;
    });
    return std::pair(mates, load(member.id));
  };
  const metadata::MemberDef* best = nullptr;
  for (const auto& [id, member] : call.broker().catalogue().members())
    if (!def.has_copy(id) && call.app->group()->standings().can(id, membership::Ability::take_copies) &&
        !balancing::is_being_emptied(call.broker().catalogue(), id) && (best == nullptr || rank(member) < rank(*best)))
      best = &member;
  return best;
}

/// One copy behind the other, until each queue has as many as wanted or no further node is up.
void grow_to_count(AdminCall& call) {
  const std::int64_t count = call.number("count", 0);
  if (count < 1 || count > 7) return call.sink->fail(Errc::invalid_argument, "a queue has 1 to 7 replicas");
  const auto wanted = static_cast<std::size_t>(count);
  const bool even = call.text("strategy", "all") != "all";
  auto queues = std::make_shared<std::vector<metadata::QueueUid>>();
  if (!for_quorum_queues(call, [&](const QueueDef& def) {
        if (def.moves() && def.replicas.size() < wanted && (!even || def.replicas.size() % 2 == 0)) queues->push_back(def.uid);
      }))
    return;
  const auto shared = std::make_shared<AdminCall>(call);
  change_copies(shared, queues, [shared, wanted](const QueueDef& def) {
    if (def.replicas.size() >= wanted) return Step{.result = "ok"};
    const auto* place = place_for_copy(*shared, def);
    return place == nullptr ? Step{.result = "error: no further disc node is up"} : Step{.node = place->name};
  });
}

void shrink(AdminCall& call) {
  std::vector<metadata::QueueUid> queues;
  const auto* member = call.broker().catalogue().find_member(std::string_view(call.text("node")));
  if (!for_quorum_queues(call, [&](const QueueDef& def) {
        const bool here = def.moves() ? member != nullptr && def.still_has_copy(member->id) : home_of(call, def) == call.text("node");
        if (!here) return;
        if (!def.moves() || def.replicas == std::vector{member->id}) return one_row(call, def, "error: the last node cannot be removed");
        queues.push_back(def.uid);
      }))
    return;
  change_copies_on(call, std::move(queues), ChangeReplica::What::remove);
}

void initial_sync(AdminCall& call) {
  const raft::NodeId self = call.app->group()->self();
  std::vector<std::string> filling;
  if (!for_queues(call, [&](const QueueDef& def) {
        if (!def.has_copy(self.value)) return;
        const raft::Core* core = call.app->group()->replica().core(def.uid);
        if (core == nullptr || !(queue_logs::has_one_vote(def, call.broker().catalogue()) ? core->config().is_member(self) : core->config().is_voter(self))) {
          if (filling.size() < kNamedQueuesMax) name_failing_queue(call, def);
          filling.push_back(fmt::format("'{}' in vhost '{}'", def.name, def.vhost));
        }
      }))
    return;
  const std::string& node = call.node.settings().node_name;
  if (!filling.empty())
    return call.sink->fail(Errc::unavailable, fmt::format("Node {} has {} queue copies that are still being filled, among them {}",
                                                          node, filling.size(), filling.front()));
  ask_lag(call, {membership::Need::own_copy}, [sink = call.sink, node](std::string why) {
    if (!why.empty()) return sink->fail(Errc::unavailable, std::move(why));
    sink->done(json::object{{"message", fmt::format("Node {} has no queue copies that are still being filled", node)}});
  });
}

/// Names the quorum queues for which the condition `queue_unavailable` holds.
void without_leader(AdminCall& call) {
  const std::string pattern = call.text("pattern", ".*");
  if (auto valid = access::check_pattern(pattern); !valid) return call.sink->fail(valid.error());
  const auto found = std::make_shared<std::size_t>(0);
  const auto name = [call, pattern, found, patterns = std::make_shared<access::Patterns>()](const QueueDef& def) {
    if (def.type != QueueType::quorum || (!call.flag("across_all_vhosts") && def.vhost != call.vhost())) return;
    if (!patterns->matches(pattern, def.name)) return;
    ++*found;
    call.sink->row({{"name", def.name}, {"vhost", def.vhost}});
  };
  const auto end = [call, found] {
    if (!call.goes_on()) return;
    if (*found == 0) return call.sink->done(json::object{});
    call.sink->fail(Errc::unavailable, fmt::format("{} quorum queues have no leader", *found));
  };
  gather_cluster_status(call, [call, name, end, first_new = call.broker().catalogue().next_uid()](const json::object& status) {
    if (call.goes_on()) find_unavailable_queues(call, status, first_new, name, end);
  });
}

// ---- the metadata -------------------------------------------------------------------------------

void metadata_status(AdminCall& call) {
  const MetadataGroup& group = *call.app->group();
  const raft::Core* core = call.app->group()->replica().core(kMetadataGroup);
  if (core == nullptr) return call.sink->fail(Errc::unavailable, "the metadata store is not open");
  const raft::Config config = group.config();
  for (raft::NodeId id : config.members()) {
    const auto* member = call.broker().catalogue().find_member(id.value);
    const bool self = id == group.self();
    json::object row{{"Node Name", member == nullptr ? call.node.settings().node_name : member->name},
                     {"Raft State", self ? raft::role_name(core->role())
                                         : id == group.leader() ? "leader" : !group.standings().can(id, membership::Ability::run) ? "noproc" : "follower"},
                     {"Membership", config.is_voter(id) ? "voter" : "non_voter"}, {"Machine Version", 1}};
    if (self) {
      row["Last Log Index"] = core->log().last_index();
      row["Last Written"] = core->durable_index();
      row["Last Applied"] = core->applied_index();
      row["Commit Index"] = core->commit_index();
      row["Snapshot Index"] = core->log().base_index();
      row["Term"] = core->term();
    } else if (const raft::Progress* progress = core->progress(id)) {
      row["Last Written"] = progress->match();
      row["Commit Index"] = progress->commit();
    }
    call.sink->row(std::move(row));
  }
  done(call);
}

}  // namespace

void add_replica_methods(AdminTable& table) {
  table["quorum_status"] = reading(Needs::app_and_vhost, quorum_status);
  table["add_member"] = {Needs::app_and_vhost, add_member};
  table["delete_member"] = {Needs::app_and_vhost, delete_member};
  table["transfer_leadership"] = {Needs::app_and_vhost, transfer_leadership};
  table["reclaim_quorum_memory"] = reading(Needs::app_and_vhost, reclaim_memory, Awaits::catalogue);
  table["sync_queue"] = reading(Needs::app_and_vhost, synchronise<true>, Awaits::catalogue);
  table["cancel_sync_queue"] = reading(Needs::app_and_vhost, synchronise<false>, Awaits::catalogue);
  table["grow"] = {Needs::app, grow};
  table["grow_to_count"] = {Needs::app, grow_to_count};
  table["shrink"] = {Needs::app, shrink};
  table["check_if_new_quorum_queue_replicas_have_finished_initial_sync"] = reading(Needs::app, initial_sync);
  table["check_for_quorum_queues_without_an_elected_leader"] = reading(Needs::app_and_vhost, without_leader);
  table["metadata_store_status"] = reading(Needs::app, metadata_status);
}

}  // namespace warren::server
