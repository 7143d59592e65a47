#include "node/app/balancing_agent.h"

#include <algorithm>

#include "cluster/replica/views/rebuilds.h"
#include "node/app/metadata_group.h"
#include "node/app/queue_placement.h"
#include "node/broker/broker.h"
#include "node/queues/logs/group_members.h"
#include "node/queues/logs/queue_groups.h"

namespace warren::server {

namespace {

/// Whether a move would have to wait for transient messages that the queue cannot copy at present.
bool is_held_by_backlog(const queue_logs::GroupMembers& members, metadata::QueueUid uid) {
  using enum queue_logs::UnloggedBacklog;
  const auto backlog = members.backlog_of(uid);
  return backlog == paused || backlog == immovable;
}

/// A queue without a leader appears in no other report, but a node is not empty while the queue's
/// group may still need its copy. The report of a leader has a term, and so takes precedence.
void add_leaving_copy(const BalancingAgent::Links& links, balancing::Report& report) {
  constexpr int kMostLooks = 1'000;
  const std::uint64_t self = links.group.self().value;
  metadata::QueueUid uid = 0;
  for (int looks = 0; looks < kMostLooks; ++looks) {
    uid = links.queues.members().next_to_look_at({}, uid);
    if (uid == 0) return;
    if (const auto* def = links.broker.catalogue().find_queue(uid);
        def != nullptr && !def->has_copy(self))
      return report.queues.push_back({.uid = uid,
                                      .replicas = def->replicas,
                                      .leaving = {self},
                                      .bytes = links.queues.size_of_copy(uid).stored,
                                      .is_settled = false});
  }
}

std::uint64_t activity_of(const BalancingAgent::Links& links) {
  const replica::ReplicaNode& replica = links.group.replica();
  const raft::Core* metadata = replica.core(replica::kMetadataGroup);
  if (metadata == nullptr) return 0;
  std::uint64_t sum = metadata->applied_index() + links.queues.changes().count;
  for (const auto& [node, shared] : replica.shared().peers()) sum += shared.led;
  return sum;
}

}  // namespace

balancing::Report BalancingAgent::answer(const balancing::Request& request) const {
  balancing::Report report{links_.disc(), links_.queues.members().plan_requests()};
  report.activity = activity_of(links_);
  if (request.queues_after) add_page(*request.queues_after, report);
  if (request.queues_after == metadata::QueueUid{0} &&
      links_.placement.advice().emptied.contains(links_.group.self().value))
    add_leaving_copy(links_, report);
  for (const placement::Move& move : request.orders)
    if (const auto* def = led_queue(move.uid); def == nullptr || !begin(*def, move))
      report.moves.push_back({move.uid, balancing::MoveProgress::State::failed});
  for (const placement::Move& move : request.watched)
    if (const auto* def = led_queue(move.uid)) report.moves.push_back(progress_of(*def, move));
  return report;
}

const metadata::QueueDef* BalancingAgent::led_queue(metadata::QueueUid uid) const {
  const raft::Core* core = links_.group.replica().core(uid);
  return core != nullptr && core->effective() ? links_.broker.catalogue().find_queue(uid) : nullptr;
}

void BalancingAgent::add_page(metadata::QueueUid after, balancing::Report& report) const {
  constexpr int kQueuesPerPage = 64;  // keeps both ends of the call under a millisecond
  const auto& served = links_.broker.queues().served();
  auto at = served.upper_bound(after);
  for (int count = 0; at != served.end() && count < kQueuesPerPage; ++at, ++count) {
    after = at->first;
    if (const auto* def = led_queue(after)) report.queues.push_back(describe(*def, *at->second));
  }
  report.next_page = at == served.end() ? 0 : after;
}

placement::QueueFacts BalancingAgent::describe(const metadata::QueueDef& def,
                                               const broker::ServedQueue& queue) const {
  constexpr std::uint64_t kBytesPerUnitOfWork = 4096;
  const queue_logs::GroupMembers& members = links_.queues.members();
  const broker::QueueStats stats = queue.stats();
  const broker::QueueCounters& counted = stats.counters;
  placement::QueueFacts facts{
      .uid = def.uid,
      .leaving = *def.leaving,
      .bytes = links_.queues.size_of_copy(def.uid).stored,
      .term = links_.group.replica().core(def.uid)->term(),
      .work = counted.publish + counted.deliver + counted.deliver_no_ack + counted.get +
              counted.get_no_ack + links_.queues.written_bytes(def.uid) / kBytesPerUnitOfWork,
      .is_stream = def.type == metadata::QueueType::stream,
      .awaits_plan = members.awaits_plan(def.uid),
      .has_fixed_leader =
          def.replicas.size() == 1 || queue_logs::has_one_vote(def, links_.broker.catalogue())};
  for (const std::uint64_t node : def.replicas) {
    (members.is_moving_from(def, node) ? facts.leaving : facts.replicas).push_back(node);
    if (const auto bytes = bytes_lacking(def, node);
        bytes && links_.group.standings().can(node, membership::Ability::run))
      facts.filling.push_back({node, *bytes});
  }
  const membership::Standings copies = links_.group.table().copy_standings(def.uid);
  const auto has_failed = [&](std::uint64_t node) {
    return copies.of(node).has(membership::Reason::failed_copy);
  };
  facts.is_settled = !members.is_changing(def.uid) && facts.filling.empty() &&
                     std::ranges::none_of(def.replicas, has_failed) && def.leaving.empty() &&
                     !is_held_by_backlog(members, def.uid);
  links_.placement.describe_rules(def, facts);
  return facts;
}

std::optional<std::uint64_t> BalancingAgent::bytes_lacking(const metadata::QueueDef& def,
                                                           std::uint64_t node) const {
  const raft::NodeId member(node);
  const raft::Core& core = *links_.group.replica().core(def.uid);
  if (member != core.self() &&
      links_.queues.members().backlog_of(def.uid) == queue_logs::UnloggedBacklog::movable)
    if (const auto queue = links_.broker.queues().served(def.uid)) {
      const broker::QueueStats stats = queue->stats();
      return stats.stored_bytes - std::min(stats.stored_bytes, stats.persistent_bytes);
    }
  if (!queue_logs::lacks_history(core, member)) return std::nullopt;
  const std::uint64_t bytes = links_.queues.size_of_copy(def.uid).stored;
  std::uint64_t stored = replica::Rebuilds(links_.group.replica()).stored_bytes(def.uid, member);
  // A member that gets entries instead of a snapshot has about its part of the log.
  if (const raft::Progress* progress = core.progress(member);
      progress != nullptr && progress->state() != raft::Progress::State::snapshot)
    stored = static_cast<std::uint64_t>(static_cast<double>(bytes) *
                                        static_cast<double>(progress->match()) /
                                        static_cast<double>(core.log().last_index()));
  return bytes - std::min(bytes, stored);
}

bool BalancingAgent::begin(const metadata::QueueDef& def, const placement::Move& move) const {
  using membership::Ability;
  const membership::Standings standings = links_.group.table().copy_standings(def.uid);
  queue_logs::GroupMembers& members = links_.queues.members();
  if (move.kind == placement::Move::Kind::leader)
    return move.to == links_.group.self().value ||
           (def.has_copy(move.to) && standings.can(move.to, Ability::lead) &&
            !bytes_lacking(def, move.to) &&
            links_.queues.hand_over(def.uid, raft::NodeId(move.to)));
  if (move.reason == placement::MoveReason::reversal)
    return members.reverse_move(def, {move.from, move.to});
  if (!is_required(move.reason) && is_held_by_backlog(members, def.uid)) return false;
  members.hurry(def.uid);  // The group's last check may be pending or outdated.
  if (def.has_copy(move.to) || !standings.can(move.to, Ability::take_copies) ||
      (move.from != 0 && !def.has_copy(move.from)))
    return false;
  const auto is_complete = [&](std::uint64_t node) {
    return standings.can(node, Ability::take_copies) && !bytes_lacking(def, node);
  };
  if (is_required(move.reason)
          ? !members.awaits_plan(def.uid)
          : members.is_changing(def.uid) || !std::ranges::all_of(def.replicas, is_complete))
    return false;
  members.begin_move(def, {move.to, move.from});
  return true;
}

balancing::MoveProgress BalancingAgent::progress_of(const metadata::QueueDef& def,
                                                    const placement::Move& move) const {
  using enum balancing::MoveProgress::State;
  const queue_logs::GroupMembers& members = links_.queues.members();
  const auto bytes = bytes_lacking(def, move.to);
  if (members.awaits_catalogue(def.uid)) return {def.uid, running, bytes.value_or(0)};
  if (!def.has_copy(move.to) || !links_.group.standings().can(move.to, membership::Ability::run))
    return {def.uid, failed};
  return {def.uid, bytes || members.is_moving_from(def, move.from) ? running : done,
          bytes.value_or(0)};
}

}  // namespace warren::server
