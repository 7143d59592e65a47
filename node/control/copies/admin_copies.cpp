#include "node/control/copies/admin_copies.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/plumbing/json_reader.h"
#include "cluster/membership/fault_tolerance.h"
#include "cluster/membership/majority.h"
#include "node/app/app.h"
#include "node/app/balancing.h"
#include "node/app/maintenance.h"
#include "node/control/admin_values.h"
#include "node/control/copies/copy_lag.h"
#include "node/control/rebalance/leader_moves.h"
#include "node/queues/logs/group_members.h"
#include "node/stats/queue_samples.h"

namespace warren::server {

namespace json = boost::json;
using metadata::ChangeReplica;

namespace {

const metadata::MemberDef* member_of(const AdminCall& call, std::uint64_t id) {
  return call.broker().catalogue().find_member(id);
}

/// Includes the replicas that are being removed, because their group still depends on them.
std::vector<std::uint64_t> all_copies(const metadata::QueueDef& def) {
  std::vector<std::uint64_t> all = def.replicas;
  all.insert(all.end(), def.leaving.begin(), def.leaving.end());
  return all;
}

/// The balancer would take a copy or a leader away from such a node again.
Error refusal_of_emptied_node(const std::string& node) {
  return make_error(Errc::conflict,
                    fmt::format("node {0} is being emptied; 'rabbitmq-queues empty_node {0} "
                                "--cancel' ends that",
                                node));
}

/// The row of one replica. This node knows its own replica fully, and the others only as far as a
/// leader does.
json::object copy_row(const AdminCall& call, const metadata::QueueDef& def, std::uint64_t id) {
  const MetadataGroup& group = *call.app->group();
  const raft::Core* core = call.app->group()->replica().core(def.uid);
  const raft::NodeId node(id);
  const auto* member = member_of(call, id);
  const bool self = node == group.self();
  const bool filling =
      core != nullptr && group.answers(node) && queue_logs::lacks_membership(*core, node);
  const bool voter = core == nullptr || (core->config().is_voter(node) && !filling);
  json::object row{
      {"Node Name", member == nullptr ? "" : member->name},
      {"Raft State", id == call.broker().queues().leader_of(def.uid)                   ? "leader"
                     : !self && !group.standings().can(node, membership::Ability::run) ? "noproc"
                     : self && core != nullptr ? raft::role_name(core->role())
                                               : "follower"},
      {"Membership", voter ? "voter" : "promotable"},
      {"Machine Version", 1}};
  if (core != nullptr) row["Term"] = core->term();
  if (self && core != nullptr) {
    row["Last Log Index"] = core->log().last_index();
    row["Last Written"] = core->durable_index();
    row["Last Applied"] = core->applied_index();
    row["Commit Index"] = core->commit_index();
    row["Snapshot Index"] = core->log().base_index();
  } else if (const raft::Progress* progress = core == nullptr ? nullptr : core->progress(node)) {
    row["Last Written"] = progress->match();
    row["Commit Index"] = progress->commit();
  }
  return row;
}

}  // namespace

void ask_there(AdminCall& call, const std::string& node, const char* method, Millis patience_ms) {
  call.node.cluster().ask_members(
      {node}, method, call.args,
      call.within(std::max(patience_ms, call.node.settings().cluster.status_timeout_ms)),
      [sink = call.sink, node](const std::vector<transport::NodeAnswer>& answers) {
        if (answers.empty())
          return sink->fail(Errc::unavailable, fmt::format("node {} does not answer", node));
        if (!answers.front().answer) {
          // A refusal keeps its code, so that the caller does not take it for an outage.
          const Error& why = answers.front().answer.error();
          const bool is_refusal = why.code == Errc::invalid_argument || why.code == Errc::conflict;
          return sink->fail(is_refusal ? why.code : Errc::unavailable, why.text, why.cause);
        }
        for (const auto& row : answers.front().answer->rows) sink->row(row);
        sink->done(answers.front().answer->result);
      });
}

std::vector<std::pair<std::string, std::uint64_t>> copy_lags(const AdminCall& call,
                                                             const metadata::QueueDef& def) {
  std::vector<std::pair<std::string, std::uint64_t>> out;
  const raft::Core* core = def.moves() ? call.app->group()->replica().core(def.uid) : nullptr;
  if (core == nullptr || core->role() != raft::Role::leader) return out;
  each_lag(*core, def, [&](std::uint64_t id, std::uint64_t entries) {
    if (const auto* member = member_of(call, id)) out.emplace_back(member->name, entries);
  });
  return out;
}

std::vector<std::string> copy_names(const AdminCall& call, const metadata::QueueDef& def,
                                    bool online) {
  std::vector<std::string> names;
  const MetadataGroup& group = *call.app->group();
  for (const std::uint64_t id : all_copies(def)) {
    const auto* member = member_of(call, id);
    if (member != nullptr && (!online || group.standings().can(id, membership::Ability::run)))
      names.push_back(member->name);
  }
  return names;
}

json::array mirror_pids(const AdminCall& call, const metadata::QueueDef& def, bool synchronised) {
  json::array out;
  if (def.type != metadata::QueueType::classic || !def.moves()) return out;
  if (def.leaving.empty() && def.replicas.size() == 1 &&
      def.has_copy(call.app->group()->self().value))
    return out;
  const std::string& self = call.node.settings().node_name;
  std::vector<std::string> names = copy_names(call, def, synchronised);
  std::erase(names, self);
  const raft::Core* core = synchronised ? call.app->group()->replica().core(def.uid) : nullptr;
  if (core != nullptr && core->role() == raft::Role::leader)
    for (const std::uint64_t id : all_copies(def)) {
      const raft::Progress* progress = core->progress(raft::NodeId(id));
      const bool sent = progress != nullptr &&
                        progress->state() == raft::Progress::State::replicate &&
                        progress->next() > core->commit_index();
      if (!sent && (progress == nullptr || progress->match() < core->commit_index()))
        std::erase(names, call.app->member_name(id));
    }
  for (const auto& name : names)
    out.emplace_back(queue_pid(call.node, def.uid).replace(1, self.size(), name));
  return out;
}

void show_copies(const AdminCall& call, const metadata::QueueDef& def) {
  std::vector<json::object> rows;
  std::vector<std::string> others;
  for (const std::uint64_t id : all_copies(def)) {
    rows.push_back(copy_row(call, def, id));
    if (const auto* member = member_of(call, id);
        member != nullptr && raft::NodeId(id) != call.app->group()->self())
      others.push_back(member->name);
  }
  const auto show = [sink = call.sink](const std::vector<json::object>& all) {
    for (const json::object& row : all) sink->row(row);
    sink->done(json::object{});
  };
  if (others.empty() || call.flag("local_only")) return show(rows);
  json::object args = call.args;
  args["local_only"] = true;
  call.node.cluster().ask_members(
      others, "quorum_status", args, call.within(call.node.settings().cluster.status_timeout_ms),
      [rows = std::move(rows), show](const std::vector<transport::NodeAnswer>& answers) mutable {
        // Each node's report of its own replica is preferred. For a silent node, the leader's
        // report is used.
        for (const auto& one : answers) {
          if (!one.answer) continue;
          for (const json::object& said : one.answer->rows) {
            const std::string name = text_in(said, "Node Name");
            const auto row = std::ranges::find_if(
                rows, [&](const auto& has) { return text_in(has, "Node Name") == name; });
            if (row == rows.end()) continue;
            if (said.contains("Last Log Index") ||
                (said.contains("Last Written") && !row->contains("Last Log Index")))
              *row = said;
          }
        }
        show(rows);
      });
}

void change_copy(AdminCall& call, const metadata::QueueDef& def, const std::string& node,
                 ChangeReplica::What what, std::function<void(Result<void>)> done) {
  const auto* member = call.broker().catalogue().find_member(std::string_view(node));
  if (member != nullptr && what == ChangeReplica::What::remove)
    if (auto may = membership::may_lose_copy(call.app->group()->table(), def, member->id); !may)
      return done(may);
  const bool runs = member != nullptr &&
                    (call.app->group()->standings().can(member->id, membership::Ability::run) ||
                     def.has_copy(member->id));
  const bool adds = what == ChangeReplica::What::add;
  if (adds && !runs) return done(make_error(Errc::unavailable, "node_not_running"));
  if (member == nullptr) return done({});
  const ChangeReplica change{def.uid, member->id, what};
  if (adds && member->holds_copies() && !def.has_copy(member->id)) {
    if (balancing::is_being_emptied(call.broker().catalogue(), member->id))
      return done(refusal_of_emptied_node(node));
    call.app->balancing().note_move_by_hand(def.uid);
  } else if (!adds && def.has_copy(member->id) && def.replicas.size() > 1) {
    call.app->balancing().note_move_by_hand(def.uid, member->id);
  }
  call.broker().apply(change, std::move(done), call.sink->caller().requester);
}

Leaving copy_leaving(const AdminCall& call, metadata::QueueUid uid, const std::string& node) {
  const auto* def = call.broker().catalogue().find_queue(uid);
  const auto* member = call.broker().catalogue().find_member(std::string_view(node));
  const auto answers = [&](std::uint64_t id) {
    return call.app->group()->answers(raft::NodeId(id));
  };
  if (def == nullptr || member == nullptr || std::ranges::count(def->leaving, member->id) == 0 ||
      !answers(member->id))
    return Leaving::over;
  const raft::Core* core = call.app->group()->replica().core(uid);
  const membership::Standings& standings = call.app->group()->standings();
  const auto rests = [&](std::uint64_t id) {
    return !standings.can(id, membership::Ability::stay);
  };
  const auto gets_no_vote = [&](std::uint64_t id) {
    return (rests(id) || !answers(id)) && core != nullptr &&
           !core->config().is_voter(raft::NodeId(id));
  };
  const bool stuck = !membership::survival(membership::all_voting(def->replicas), standings,
                                           membership::Ability::write)
                          .survives() ||
                     std::ranges::all_of(def->replicas, rests) ||
                     std::ranges::any_of(def->replicas, gets_no_vote);
  return stuck ? Leaving::stuck : Leaving::waits;
}

void remove_copy(AdminCall& call, const metadata::QueueDef& def, const std::string& node) {
  change_copy(call, def, node, ChangeReplica::What::remove,
              [call, uid = def.uid, node](const Result<void>& result) {
                if (!result) return call.sink->fail(result.error());
                if (!call.goes_on()) return;
                await_no_reason(call, "time is up",
                                [uid, node](const AdminCall& again, const LagAnswer& answer) {
                                  const Leaving now = copy_leaving(again, uid, node);
                                  if (now == Leaving::stuck)
                                    return again.sink->fail(Errc::unavailable, kCopyStuck);
                                  answer(now == Leaving::over ? "" : kCopyWaits);
                                });
              });
}

void hand_over_lead(AdminCall& call, const metadata::QueueDef& def, const std::string& node,
                    const json::object& answer) {
  const std::uint64_t leader = call.broker().queues().leader_of(def.uid);
  const auto* from = member_of(call, leader);
  const auto* to = call.broker().catalogue().find_member(std::string_view(node));
  if (from == nullptr)
    return call.sink->fail(Errc::unavailable, "the queue has no leader at the moment");
  if (to == nullptr ||
      std::find(def.replicas.begin(), def.replicas.end(), to->id) == def.replicas.end())
    return call.sink->fail(Errc::not_found, fmt::format("node {} has no copy of the queue", node));
  const bool is_from_operator = call.sink->caller().audited();
  if (leader == to->id) {
    if (is_from_operator && def.replicas.size() > 1)
      call.app->balancing().note_move_by_hand(def.uid);
    return call.sink->done(answer);
  }
  const membership::Standing heir = call.app->group()->table().copy_standings(def.uid).of(to->id);
  if (!heir.can(membership::Ability::run) || !heir.can(membership::Ability::stay))
    return call.sink->fail(Errc::unavailable,
                           fmt::format("node {} is down or in maintenance", node));
  if (heir.has(membership::Reason::failed_copy))
    return call.sink->fail(Errc::unavailable,
                           fmt::format("the copy on node {} is out of service", node));
  if (heir.has(membership::Reason::slow))
    return call.sink->fail(Errc::unavailable,
                           fmt::format("node {} is demoted for being slow, and would give the lead "
                                       "away again; rabbitmqctl cluster_status shows why",
                                       node));
  if (const auto reason = heir.why_not(membership::Ability::vote_on_queues))
    return call.sink->fail(Errc::unavailable, "node " + call.app->group()->table().describe(
                                                            raft::NodeId(to->id), *reason));
  if (queue_logs::has_one_vote(def, call.broker().catalogue()))
    return call.sink->fail(Errc::conflict,
                           "the second of two copies has no vote; it leads when the first one's "
                           "node is drained or stopped");
  const auto reply = [sink = call.sink, answer](const Result<void>& result) {
    result ? sink->done(answer) : sink->fail(result.error());
  };
  if (balancing::is_being_emptied(call.broker().catalogue(), to->id))
    return reply(refusal_of_emptied_node(node));
  const placement::Move move{
      .uid = def.uid, .kind = placement::Move::Kind::leader, .from = leader, .to = to->id};
  if (is_from_operator) call.app->balancing().note_move_by_hand(def.uid);
  // A calling node waits for the outcome itself. The HTTP API calls in that role too.
  if (call.sink->peer().role == "node")
    return request_transfer(call, move, call.within(call.node.settings().cluster.status_timeout_ms),
                            reply);
  move_leader(call, move, reply);
}

}  // namespace warren::server
