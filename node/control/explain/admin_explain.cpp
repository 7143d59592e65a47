// The control method `explain`, which says why something is stuck.

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "base/plumbing/json_reader.h"
#include "base/table_json.h"
#include "cluster/lifecycle/lifecycle.h"
#include "cluster/membership/impairments.h"
#include "cluster/metadata/group_arguments.h"
#include "cluster/metadata/walk.h"
#include "cluster/metadata/witness.h"
#include "cluster/placement/zone_losses.h"
#include "node/app/app.h"
#include "node/broker/dead_letter.h"
#include "node/broker/policies/queue_arguments.h"
#include "node/control/admin.h"
#include "node/control/copies/admin_copies.h"
#include "node/control/repair/admin_damage.h"
#include "node/control/admin_values.h"
#include "node/control/alteration/refused_declarations.h"
#include "node/control/members/cluster_status.h"
#include "node/control/copies/copy_lag.h"
#include "node/control/explain/copy_reasons.h"
#include "node/control/explain/layout_notes.h"
#include "node/control/explain/queue_facts.h"
#include "node/control/repair/faulty_queues.h"
#include "node/control/resources/publisher_waits.h"
#include "node/control/verdict/conditions.h"
#include "node/control/views/explanation.h"
#include "node/control/views/queue_account.h"
#include "node/control/views/queue_problems.h"
#include "node/control/members/zone_report.h"
#include "node/queues/logs/group_members.h"
#include "node/queues/logs/queue_groups.h"
#include "node/queues/queue/queue.h"
#include "node/runtime/warning_watch.h"

namespace warren::server {

namespace {

namespace json = boost::json;
using metadata::QueueDef;

constexpr std::size_t kShown = 10;  // list items named in a text

/// Sends the answer of `explain`: the current state, then the obstacles. The tool exits with 1 if
/// there is an obstacle.
void answer(const std::shared_ptr<transport::CallSink>& sink, std::string_view text,
            const std::vector<std::string>& reasons,
            const std::vector<std::string>* ruled_out = nullptr,
            const std::vector<std::string>& notes = {}) {
  Explanation explanation;
  explanation.add_line(text);
  for (const auto& reason : reasons) explanation.add_reason(reason);
  for (const auto& note : notes) explanation.add_line(note);
  json::object out = explanation.to_json();
  if (ruled_out != nullptr) out["ruled_out"] = strings_json(*ruled_out);
  sink->done(out);
}

/// Quotes up to kShown names, and adds how many more there are.
std::string listed(const std::vector<std::string>& names) {
  std::string out;
  for (std::size_t i = 0; i < std::min(names.size(), kShown); ++i)
    out += fmt::format("{}'{}'", i == 0 ? "" : ", ", names[i]);
  return names.size() <= kShown ? out : fmt::format("{} and {} more", out, names.size() - kShown);
}

// ---- explain queue ------------------------------------------------------------------------------

std::string copies_text(std::size_t count) {
  return fmt::format("{} {}", count, count == 1 ? "copy" : "copies");
}

bool is_away(const AdminCall& call, std::uint64_t id) {
  return !call.app->group()->standings().can(id, membership::Ability::run);
}

/// The absent replicas, each with the length of its absence.
std::vector<std::string> missing_copies(const AdminCall& call, const QueueDef& def) {
  std::vector<std::string> out;
  for (const std::uint64_t id : def.replicas) {
    if (!is_away(call, id)) continue;
    const auto* member = call.broker().catalogue().find_member(id);
    const Millis silent = call.app->group()->replica().peers().silence_ms(
        raft::NodeId(id), call.node.loop().steady_ms());
    out.push_back(fmt::format("the copy on {} has been missing for {} s",
                              member == nullptr ? "a former node" : member->name,
                              (silent + 500) / 1000));
  }
  return out;
}

/// The sick nodes that hold replicas of the queue, and the sick links between those.
std::vector<membership::Impairment> impaired_copies(const AdminCall& call, metadata::QueueUid uid) {
  const QueueDef* def = call.broker().catalogue().find_queue(uid);
  auto out = membership::impairments(call.app->group()->table());
  std::erase_if(out, [def](const membership::Impairment& one) {
    return def == nullptr || !def->has_copy(one.node.value) ||
           (one.peer != raft::kNoNode && !def->has_copy(one.peer.value));
  });
  return out;
}

/// The advice for restoring a leaderless queue; empty if none of its nodes is down.
std::string remedy(const AdminCall& call, const QueueDef& def) {
  std::vector<std::string> away;
  for (const std::uint64_t id : def.replicas)
    if (const auto* member = call.broker().catalogue().find_member(id);
        member != nullptr && is_away(call, id))
      away.push_back(member->name);
  if (away.empty()) return {};
  return fmt::format("start {}{}; {}", away.size() == 1 ? "" : "one of ", fmt::join(away, ", "),
                     membership::way_out_for_queues(lifecycle::situation_of(call.node.cluster().host()), away,
                                                    away.size() < def.replicas.size()));
}

/// Adds the facts for the table of conditions that need no leader, with the details that the list
/// of problems leaves out.
QueueHealth with_details(const AdminCall& call, const QueueDef& def, QueueHealth health = {}) {
  health.faults = fault_reasons(call, def);
  health.is_out_of_service = call.broker().queues().faults().is_out_of_service(def.uid);
  health.damage = damage_reasons(call, def);
  health.is_paused = def.paused;
  for (const broker::PolicyTie& tie : call.broker().policy_choices.ties_of(def))
    health.ties.push_back(broker::describe_tie(tie));
  return health;
}

/// Answers for a queue that nobody serves. `reasons` follow the conditions that hold for it.
void answer_unserved(const AdminCall& call, const QueueDef& def, std::string_view state,
                     const std::vector<std::string>& reasons) {
  auto [obstacles, notes, summary] = explain_conditions(with_details(call, def), {});
  obstacles.insert(obstacles.end(), reasons.begin(), reasons.end());
  if (obstacles.empty()) obstacles.emplace_back("its copies have not agreed on a leader yet");
  answer(call.sink, fmt::format("queue '{}' in vhost '{}' {}{}", def.name, def.vhost, state, summary),
         obstacles, nullptr, notes);
}

/// Explains a leaderless queue from this node's knowledge, since there is no leader to ask. `core`
/// belongs to this node's replica, if it has one.
void explain_leaderless(const AdminCall& call, const QueueDef& def, const raft::Core* core,
                        std::vector<std::string> reasons = {}) {
  for (auto& missing : missing_copies(call, def)) reasons.push_back(std::move(missing));
  for (auto& one : impaired_copies(call, def.uid)) reasons.push_back(std::move(one.text));
  if (core != nullptr)
    for (auto& why : why_no_leader(call, def, *core)) reasons.push_back(std::move(why));
  if (const auto copy = call.app->queue_groups().members().without_leader(def.uid);
      copy && copy->rest.lost)
    reasons.push_back(fmt::format(
        "{} nodes that had copies have left the cluster, and the remaining copies are no "
        "majority: {}",
        copy->rest.gone.size(), membership::way_out_for_queues(lifecycle::situation_of(call.node.cluster().host()), {})));
  else if (std::string todo = remedy(call, def);
           !todo.empty() && (core == nullptr || core->role() != raft::Role::leader))
    reasons.push_back(std::move(todo));
  std::string text =
      fmt::format("has no leader; its {} {}", copies_text(def.replicas.size()), def.replicas.size() == 1 ? "is" : "are");
  if (core != nullptr) text += fmt::format(" in term {},", core->term());
  const auto nodes = copy_names(call, def);
  text +=
      nodes.empty() ? " on no node of this cluster" : fmt::format(" on {}", fmt::join(nodes, ", "));
  if (const auto* last =
          call.broker().catalogue().find_member(call.broker().queues().leader_of(def.uid));
      last != nullptr)
    text += fmt::format("; {} led it last", last->name);
  answer_unserved(call, def, text, reasons);
}

/// The member whose replica knows more about a queue's leader than this node's; 0 if there is none.
std::uint64_t better_informed_copy(const AdminCall& call, const QueueDef& def) {
  const std::uint64_t announced = call.broker().queues().leader_of(def.uid);
  const raft::Core* core = call.app->group()->replica().core(def.uid);
  const bool knows_members = core != nullptr && !core->config().voters.empty();
  // An elected leader serves no clients until a majority has its first entry, and only its node
  // knows what that is waiting for.
  if (knows_members && core->leader() != raft::kNoNode) return core->leader().value;
  // A new copy may hear from its leader later than this node's clients do.
  if (announced != 0 && !is_away(call, announced)) return announced;
  if (knows_members) return 0;
  const auto other = std::ranges::find_if(def.replicas, [&call](std::uint64_t id) {
    return !is_away(call, id) && raft::NodeId(id) != call.app->group()->self();
  });
  return other == def.replicas.end() ? 0 : *other;
}

/// Returns null if this node must explain the queue itself.
const metadata::MemberDef* node_to_ask(const AdminCall& call, const QueueDef& def,
                                       bool is_reachable) {
  if (call.flag("asked")) return nullptr;
  const std::uint64_t there = def.moves() ? better_informed_copy(call, def) : is_reachable ? def.home : 0;
  return there == call.app->group()->self().value ? nullptr
                                                  : call.broker().catalogue().find_member(there);
}

/// Asks a node that knows more. If it does not answer, this node reports what it knows.
void explain_there(AdminCall& call, const std::string& node, metadata::QueueUid uid) {
  call.args["asked"] = true;
  call.node.cluster().ask_members(
      {node}, "explain", call.args, call.within(call.node.settings().cluster.status_timeout_ms),
      [call, node, uid](const std::vector<transport::NodeAnswer>& answers) {
        if (!answers.empty() && answers.front().answer)
          return call.sink->done(answers.front().answer->result);
        if (!call.goes_on()) return;
        const auto* def = call.broker().catalogue().find_queue(uid);
        if (def == nullptr) return call.sink->fail(Errc::not_found, "the queue has been deleted");
        const std::string silent = fmt::format("{} does not answer", node);
        if (def->moves())
          return explain_leaderless(call, *def, call.app->group()->replica().core(uid), {silent});
        answer_unserved(call, *def, "cannot be asked", {silent, call.broker().home_down_text(*def)});
      });
}

/// Explains a queue that this node serves.
void explain_here(const AdminCall& call, const broker::ServedQueue& queue,
                  const std::string& copies, std::vector<WaitFacts> waits) {
  const auto stats = queue.stats();
  QueueFacts facts = facts_of(call, queue);
  facts.waits = std::move(waits);
  const QueueDef* current = call.broker().catalogue().find_queue(queue.def().uid);
  const QueueDef& def = current != nullptr ? *current : queue.def();
  auto [obstacles, notes, summary] = explain_conditions(with_details(call, def, health_of_queue(call, def)), facts);
  if (!facts.groups && queue.def().ignores_grouping && metadata::has_group_arguments(queue.def()))
    notes.emplace_back("it ignores x-group-by, because it dates from a release before 0.6.0; the policy key group-by would apply");
  if (facts.groups && broker::text_argument(queue.def().arguments, "x-requeue-to") == "back")
    notes.emplace_back("it ignores x-requeue-to, because its message groups return a message to the front");
  if (facts.groups && facts.groups->look_ahead.tally.without_key != 0 && !facts.groups->look_ahead.tally.suggests_mistake())
    notes.push_back(missing_key_text(facts.groups->look_ahead));
  for (auto& note : deduplication_notes(stats.account)) notes.push_back(std::move(note));
  for (auto& note : debt_notes(call, queue.def().uid)) notes.push_back(std::move(note));
  bool is_sound = obstacles.empty() && summary.empty();
  for (const auto& one : impaired_copies(call, queue.def().uid)) {
    notes.push_back(one.text);
    is_sound = is_sound && one.reason == membership::Reason::slow;
  }
  std::string text = fmt::format(
      "queue '{}' in vhost '{}': {} ready, {} unacknowledged, {} consumers{}{}", queue.def().name,
      queue.def().vhost, stats.ready, stats.unacked, stats.consumers, copies,
      is_sound ? "; no problem found" : summary);
  const std::vector<std::string> ruled_out = ruled_out_causes(facts);
  answer(call.sink, text, obstacles, &ruled_out, notes);
}

void explain_queue(AdminCall& call) {
  const std::string name = call.text("subject");
  const auto* known = call.broker().catalogue().find_queue(call.vhost(), name);
  const auto queue = call.broker().endpoint(call.vhost(), name);
  if (known == nullptr || !queue)
    return call.sink->fail(Errc::not_found,
                           fmt::format("no queue '{}' in vhost '{}'", name, call.vhost()));
  const QueueDef& def = *known;  // the endpoint's definition may have stale replicas
  if (call.broker().queues().faults().is_out_of_service(def.uid))
    return answer_unserved(call, def, "is out of service after an internal fault", {});
  if (const auto* node = node_to_ask(call, def, queue->reachable()))
    return explain_there(call, node->name, def.uid);
  std::string copies;
  if (def.moves()) {
    const raft::Core* core = call.app->group()->replica().core(def.uid);
    const auto* home =
        call.broker().catalogue().find_member(call.broker().queues().leader_of(def.uid));
    // A copy that is being filled knows no members yet.
    if (home == nullptr || core == nullptr || core->config().voters.empty() ||
        core->leader() == raft::kNoNode || (core->role() == raft::Role::leader && !core->effective()))
      return explain_leaderless(call, def, core);
    copies = fmt::format("; led by {}, term {}, {}", home->name, core->term(),
                         copies_text(def.replicas.size()));
    for (const auto& missing : missing_copies(call, def)) copies += ", " + missing;
  }
  if (call.broker().queues().served(def.uid))
    return gather_waits(call, [uid = def.uid, copies](const AdminCall& call, auto waits) {
      if (const auto here = call.broker().queues().served(uid))
        return explain_here(call, *here, copies, std::move(waits));
      AdminCall again = call;  // The queue has moved or ended meanwhile.
      explain_queue(again);
    });
  answer_unserved(call, def, "cannot be asked", {call.broker().home_down_text(def)});
}

// ---- explain route ------------------------------------------------------------------------------

void explain_route(AdminCall& call) {
  const std::string exchange = call.text("subject"), key = call.text("routing_key");
  auto* vhost = call.broker().vhost(call.vhost());
  const auto table = json_to_table(object_in(call.args, "headers"));
  if (!table) return call.sink->fail(table.error());
  const std::string headers = table->encode();
  std::vector<std::string_view> extra_keys;
  if (auto valid = broker::collect_extra_keys(headers, extra_keys); !valid)
    return call.sink->fail(valid.error());
  std::vector<metadata::QueueUid> uids;
  if (vhost == nullptr || vhost->router.route(exchange, key, extra_keys, headers, uids) ==
                              broker::routing::Routed::no_exchange)
    return call.sink->fail(Errc::not_found,
                           fmt::format("no exchange '{}' in vhost '{}'", exchange, call.vhost()));
  std::vector<std::string> queues, keys;
  for (const auto uid : uids)
    if (const auto* def = call.broker().catalogue().find_queue(uid)) queues.push_back(def->name);
  if (queues.empty())
    for (const auto& binding : call.broker().catalogue().bindings_from(call.vhost(), exchange))
      keys.push_back(binding.routing_key);
  std::string text = fmt::format("exchange '{}' with routing key '{}' reaches ", exchange, key);
  text += queues.empty() ? "no queue" : fmt::format("{} queues: {}", queues.size(), listed(queues));
  if (headers.empty() && vhost->router.depends_on_headers(exchange))
    text += " (for a message without headers; an exchange on the way compares headers)";
  std::vector<std::string> reasons;
  if (queues.empty())
    reasons.push_back(keys.empty() ? "nothing is bound to the exchange"
                                   : fmt::format("none of its {} bindings matches; their keys: {}",
                                                 keys.size(), listed(keys)));
  ExchangeHealth health;
  if (const auto* def = call.broker().catalogue().find_exchange(call.vhost(), exchange); def != nullptr && !exchange.empty())
    for (const broker::PolicyTie& tie : call.broker().policy_choices.ties_of(*def))
      health.ties.push_back(broker::describe_tie(tie));
  std::vector<std::string> notes;
  for (const auto& [row, lines] : conditions_of(health))
    for (const std::string& line : lines) notes.push_back(fmt::format("{}. {}", line, row->remedy));
  answer(call.sink, text, reasons, nullptr, notes);
}

// ---- explain stop -------------------------------------------------------------------------------

/// The queues that no other running node could serve.
struct LoneQueues {
  struct Lone {
    std::uint64_t queues{0}, ready{0};
  } last, kept, deleted;

  void add(const AdminCall& call, metadata::QueueUid uid, broker::ServedQueue& queue) {
    const auto* def = call.broker().catalogue().find_queue(uid);  // the queue's own may have stale replicas
    const membership::Standings copies = call.app->group()->table().copy_standings(uid);
    const auto runs_elsewhere = [&](std::uint64_t id) {
      return id != call.app->group()->self().value &&
             copies.can(id, membership::Ability::vote_on_queues) &&
             !copies.of(id).has(membership::Reason::failed_copy);
    };
    if (def == nullptr || std::ranges::any_of(def->replicas, runs_elsewhere)) return;
    Lone& lone = def->replicas.size() > 1 ? last : def->durable && !def->exclusive ? kept : deleted;
    ++lone.queues;
    lone.ready += queue.stats().ready;
  }
};

void answer_about_stop(const AdminCall& call, std::string critical, const LoneQueues& found) {
  const auto& catalogue = call.broker().catalogue();
  std::vector<std::string> reasons;
  if (!critical.empty()) reasons.push_back(std::move(critical));
  const auto tell = [&](const LoneQueues::Lone& lone, std::string_view fate) {
    if (lone.queues > 0)
      reasons.push_back(fmt::format("{} queues with {} ready messages have their {}", lone.queues,
                                    lone.ready, fate));
  };
  tell(found.last, "last running copy here: they are unavailable until this node is back");
  tell(found.kept, "only copy here: they are unavailable while the node is down");
  tell(found.deleted,
       "only copy here: they are transient or exclusive, and are deleted with their messages");
  const std::string& self = call.node.settings().node_name;
  const std::string text = fmt::format("node {} of {}: {} client connections would be closed{}", self,
                     std::max<std::size_t>(catalogue.members().size(), 1),
                     call.broker().sessions().size(), reasons.empty() ? "; it may go" : "");
  std::vector<std::string> notes;  // such as an expired certificate, with which the node would not start again
  for (const transport::NodeWarning& one : call.node.warnings->own()) notes.push_back(one.text);
  if (!metadata::has_witness(catalogue.members()) && placement::zones_of(catalogue.members()).empty())
    return answer(call.sink, text, reasons, nullptr, notes);
  gather_cluster_status(call, [sink = call.sink, self, text, reasons, notes](const json::object& status) {
    std::vector<std::string> all = layout_notes(status, self);
    all.insert(all.end(), notes.begin(), notes.end());
    answer(sink, text, reasons, nullptr, all);
  });
}

void explain_stop_here(const AdminCall& call, std::string critical) {
  call.node.loop().background_tasks().add(
      "explain", [call, critical = std::move(critical), found = LoneQueues(),
                  walk = metadata::Walk<metadata::QueueUid>()]() mutable {
        if (call.sink->closed() || !call.goes_on()) return false;
        const auto add = [&](auto uid, const auto& queue) { found.add(call, uid, *queue); };
        if (walk.some(call.broker().queues().served(), 32, add)) return true;
        answer_about_stop(call, std::move(critical), found);
        return false;
      });
}

void explain_stop(AdminCall& call) {
  const std::string node = call.text("subject");
  if (node == call.node.settings().node_name)
    return ask_quorum_critical(call, membership::Need::majority, [call](std::string why) {
      explain_stop_here(call, std::move(why));
    });
  if (call.broker().catalogue().find_member(node) == nullptr)
    return call.sink->fail(Errc::not_found,
                           fmt::format("{} is not a member of this cluster", node));
  ask_there(call, node, "explain");
}

void explain(AdminCall& call) {
  const std::string kind = call.text("kind");
  if (kind == "queue" && !call.flag("asked")) call.sink = with_refused_declaration(call);
  if (kind == "queue") return explain_queue(call);
  if (kind == "connection") return explain_connection(call);
  if (kind == "route") return explain_route(call);
  if (kind == "stop") return explain_stop(call);
  if (kind == "zone") return explain_zone(call);
  call.sink->fail(Errc::invalid_argument,
                  fmt::format("unknown subject '{}': expected queue, connection, route, stop or zone", kind));
}

}  // namespace

void add_explain_methods(AdminTable& table) {
  table["explain"] = reading(Needs::app, explain);
}

}  // namespace warren::server
