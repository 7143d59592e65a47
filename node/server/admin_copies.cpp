#include "node/server/admin_copies.h"

#include "node/broker/placement.h"
#include "node/server/app.h"
#include "node/server/failover_rows.h"
#include "node/server/queue_looks.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace warren::server {

namespace json = boost::json;
using broker::LeadMove;
using metadata::ChangeReplica;

namespace {

const metadata::MemberDef* member_of(const AdminCall& call, std::uint64_t id) {
  return call.broker().catalogue().find_member(id);
}

constexpr std::size_t kMovesTogether = 16;  // the leaders' nodes have other calls to answer
constexpr Millis kLook = 20;

void start(const AdminCall& call, const LeadMove& move) {
  const auto* def = call.broker().catalogue().find_queue(move.uid);
  const auto* from = member_of(call, call.broker().queues().leader_of(move.uid));
  const auto* heir = member_of(call, move.to);
  if (def == nullptr || from == nullptr || heir == nullptr) return;
  if (raft::NodeId(from->id) == call.app->group()->self()) {
    (void)call.app->queue_groups().hand_over(move.uid, raft::NodeId(move.to));
    return call.node.loop().want_turn();
  }
  call.node.cluster().ask_members({from->name}, "transfer_leadership",
                                  {{"vhost", def->vhost}, {"name", def->name}, {"node", heir->name}},
                                  call.node.settings().cluster.status_timeout_ms, [](const std::vector<transport::NodeAnswer>&) {});
}

/// Moves a few leads at a time: the next leader first gets what it lacks. `quiet`: how long none of them has moved.
void move_leads(const AdminCall& call, std::vector<LeadMove> waiting, std::vector<LeadMove> under_way, Millis quiet, std::function<void()> then) {
  if (call.node.app() != call.app) return call.sink->fail(Errc::unavailable, "the broker on this node was stopped");
  const auto arrived = std::erase_if(under_way, [&](const LeadMove& move) { return call.broker().queues().leader_of(move.uid) == move.to; });
  if (arrived > 0) quiet = 0;
  if (quiet >= call.within(call.node.settings().cluster.status_timeout_ms)) return then();
  while (under_way.size() < kMovesTogether && !waiting.empty()) {
    start(call, waiting.back());
    under_way.push_back(waiting.back());
    waiting.pop_back();
  }
  if (under_way.empty()) return then();
  later(call.node, call.sink, kLook,
        [call, waiting = std::move(waiting), under_way = std::move(under_way), quiet, then = std::move(then)]() mutable {
          move_leads(call, std::move(waiting), std::move(under_way), quiet + kLook, std::move(then));
        });
}

/// What this node knows of a copy: of its own all, of others what their leader does.
json::object copy_row(const AdminCall& call, const metadata::QueueDef& def, std::uint64_t id) {
  const MetadataGroup& group = *call.app->group();
  const raft::Core* core = call.app->group()->replica().core(def.uid);
  const raft::NodeId node(id);
  const auto* member = member_of(call, id);
  const bool self = node == group.self();
  const bool voter = core == nullptr || core->config().is_voter(node);
  json::object row{{"Node Name", member == nullptr ? "" : member->name},
                   {"Raft State", id == call.broker().queues().leader_of(def.uid) ? "leader"
                                  : !self && group.suspected(node)                ? "noproc"
                                  : self && core != nullptr                       ? raft::role_name(core->role())
                                                                                  : "follower"},
                   {"Membership", voter ? "voter" : "promotable"}, {"Machine Version", 1}};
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

void ask_there(AdminCall& call, const std::string& node, const char* method) {
  call.node.cluster().ask_members(
      {node}, method, call.args, call.within(call.node.settings().cluster.status_timeout_ms),
      [sink = call.sink, node](const std::vector<transport::NodeAnswer>& answers) {
        if (answers.empty() || !answers.front().answer)
          return sink->fail(Errc::unavailable, answers.empty() ? fmt::format("node {} does not answer", node)
                                                               : answers.front().answer.error().text);
        for (const auto& row : answers.front().answer->rows) sink->row(row);
        sink->done(answers.front().answer->result);
      });
}

std::vector<std::pair<std::string, std::uint64_t>> copy_lags(const AdminCall& call, const metadata::QueueDef& def) {
  std::vector<std::pair<std::string, std::uint64_t>> out;
  const raft::Core* core = def.moves() ? call.app->group()->replica().core(def.uid) : nullptr;
  if (core == nullptr || core->role() != raft::Role::leader) return out;
  each_lag(*core, def, [&](std::uint64_t id, std::uint64_t entries) {
    if (const auto* member = member_of(call, id)) out.emplace_back(member->name, entries);
  });
  return out;
}

std::vector<std::string> copy_names(const AdminCall& call, const metadata::QueueDef& def, bool online) {
  std::vector<std::string> names;
  const MetadataGroup& group = *call.app->group();
  for (const std::uint64_t id : def.replicas) {
    const auto* member = member_of(call, id);
    const bool there = raft::NodeId(id) == group.self() || !group.suspected(raft::NodeId(id));
    if (member != nullptr && (there || !online)) names.push_back(member->name);
  }
  return names;
}

json::array mirror_pids(const AdminCall& call, const metadata::QueueDef& def, bool synchronised) {
  json::array out;
  if (def.type != metadata::QueueType::classic || !def.moves()) return out;
  const std::string& self = call.node.settings().node_name;
  std::vector<std::string> names = copy_names(call, def, synchronised);
  std::erase(names, self);
  const raft::Core* core = synchronised ? call.app->group()->replica().core(def.uid) : nullptr;
  if (core != nullptr && core->role() == raft::Role::leader)
    for (const std::uint64_t id : def.replicas) {
      const raft::Progress* progress = core->progress(raft::NodeId(id));
      const bool sent = progress != nullptr && progress->state() == raft::Progress::State::replicate &&
                        progress->next() > core->commit_index();
      if (!sent && (progress == nullptr || progress->match() < core->commit_index())) std::erase(names, call.app->member_name(id));
    }
  for (const auto& name : names) out.emplace_back(queue_pid(call.node, def.uid).replace(1, self.size(), name));
  return out;
}

void failover_history(AdminCall& call) {
  const auto row = [](const broker::Failover& one) {
    return json::object{{"time", one.wall_ms}, {"vhost", one.vhost}, {"name", one.queue}, {"from", one.from}, {"to", one.to},
                        {"term", one.term}, {"cause", broker::failover_cause_name(one.cause)}, {"unavailable_ms", one.unavailable_ms}};
  };
  std::vector<json::object> rows;
  for (const auto& one : call.broker().failovers().last()) rows.push_back(row(one));
  for (const auto& one : call.broker().failovers().seen()) {
    rows.push_back(row(one));
    rows.back()["seen_by"] = call.node.settings().node_name;
  }
  for (const auto& one : merge_failovers(std::move(rows)))
    if (!call.sink->row(one)) return;
  done(call);
}

void show_copies(const AdminCall& call, const metadata::QueueDef& def) {
  std::vector<json::object> rows;
  std::vector<std::string> others;
  for (const std::uint64_t id : def.replicas) {
    rows.push_back(copy_row(call, def, id));
    if (const auto* member = member_of(call, id); member != nullptr && raft::NodeId(id) != call.app->group()->self())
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
        for (const auto& one : answers) {
          if (!one.answer) continue;
          const auto is_its = [&](const json::object& row) { return transport::text_arg(row, "Node Name") == one.node_name; };
          const auto said = std::ranges::find_if(one.answer->rows, is_its);
          const auto row = std::ranges::find_if(rows, is_its);
          if (said != one.answer->rows.end() && row != rows.end() && said->contains("Last Log Index"))  // its copy is there
            *row = *said;
        }
        show(rows);
      });
}

void change_copy(AdminCall& call, const metadata::QueueDef& def, const std::string& node, ChangeReplica::What what,
                 std::function<void(Result<void>)> done) {
  const auto* member = call.broker().catalogue().find_member(std::string_view(node));
  if (member != nullptr && what == ChangeReplica::What::remove)
    if (auto may = call.node.cluster().may_lose_copy(def, member->id); !may) return done(may);
  if (member != nullptr) return call.broker().apply(ChangeReplica{def.uid, member->id, what}, std::move(done));
  done(what == ChangeReplica::What::add ? make_error(Errc::unavailable, "node_not_running") : Result<void>());
}

void hand_over_lead(AdminCall& call, const metadata::QueueDef& def, const std::string& node) {
  const std::uint64_t leader = call.broker().queues().leader_of(def.uid);
  const auto* from = member_of(call, leader);
  const auto* to = call.broker().catalogue().find_member(std::string_view(node));
  if (from == nullptr) return call.sink->fail(Errc::unavailable, "the queue has no leader at the moment");
  if (to == nullptr || std::find(def.replicas.begin(), def.replicas.end(), to->id) == def.replicas.end())
    return call.sink->fail(Errc::not_found, fmt::format("node {} has no copy of the queue", node));
  if (leader == to->id) return call.sink->done(json::object{});
  if (raft::NodeId(leader) != call.app->group()->self()) return ask_there(call, from->name, "transfer_leadership");
  if (auto begun = call.app->queue_groups().hand_over(def.uid, raft::NodeId(to->id)); !begun)
    return call.sink->fail(begun.error().code, begun.error().text);
  call.node.loop().want_turn();
  call.sink->done(json::object{});
}

void even_out_leads(const AdminCall& call, const std::vector<metadata::QueueDef>& queues, std::function<void()> then) {
  const MetadataGroup& group = *call.app->group();
  std::vector<broker::LedQueue> led;
  for (const metadata::QueueDef& def : queues) {
    const std::uint64_t leader = call.broker().queues().leader_of(def.uid);
    if (leader == 0) continue;
    std::vector<std::uint64_t> fit;
    for (const std::uint64_t id : def.replicas) {
      if (id != leader && def.type == metadata::QueueType::classic && def.replicas.size() == 2) continue;  // it has no vote
      const bool self = raft::NodeId(id) == group.self();
      if (self ? !call.app->draining() : !group.suspected(raft::NodeId(id)) && !call.node.cluster().in_maintenance(id))
        fit.push_back(id);
    }
    led.push_back({def.uid, leader, std::move(fit)});
  }
  move_leads(call, broker::even_out(std::move(led)), {}, 0, std::move(then));
}

}  // namespace warren::server
