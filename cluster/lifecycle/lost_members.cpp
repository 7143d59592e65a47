#include "cluster/lifecycle/lost_members.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "cluster/membership/fault_tolerance.h"
#include "cluster/membership/voter_choice.h"

namespace warren::lifecycle {

namespace json = boost::json;

namespace {

constexpr Millis kLostEvery = 10'000;   // the leader asks
constexpr Millis kAnewAgain = 600'000;  // the retry interval after a failed rejoin
/// A node refuses this many requests to rejoin for an outdated copy that knows no leader. The
/// requests are counted instead of the time, because they come only while all disc nodes run.
constexpr int kLeaderlessRefusalsMax = 3;

/// Whether the member has been repaired in place, or is being so. Where queues have only two
/// copies, emptying one would risk more than a new identity gains.
bool keeps_identity(const Member& app, raft::NodeId member) {
  const auto& members = app.catalogue().members();
  const auto discs = std::ranges::count(members, false, [](const auto& m) { return m.second.ram; });
  return (discs <= 2 || metadata::has_witness(members)) &&
         app.guard().once_outdated().contains(member);
}

/// Whether another member is known to have all committed entries of the group.
bool is_complete_elsewhere(const raft::Core& core) {
  if (core.role() != raft::Role::leader) return core.leader() != raft::kNoNode;
  const raft::Index needed = core.effective() ? core.commit_index() : core.log().last_index();
  return std::ranges::any_of(core.config().voters, [&](raft::NodeId voter) {
    const raft::Progress* progress = core.progress(voter);
    return progress != nullptr && progress->match() >= needed;
  });
}

/// A queue whose only complete copy may be on this node, or null. Another voter that lost entries
/// counts towards the majority before it is refilled, and cannot be elected until then.
const metadata::QueueDef* queue_to_refill(const Member& app) {
  const auto has_lost_entries = [&](raft::NodeId voter) {
    return voter != app.self() && (app.guard().once_outdated().contains(voter) ||
                                   app.standings().of(voter).has(membership::Reason::lost_entries));
  };
  for (const storage::GroupUid uid : app.replica().groups()) {
    const raft::Core& core = *app.replica().core(uid);
    if (!core.config().is_voter(app.self()) || is_complete_elsewhere(core) ||
        std::ranges::none_of(core.config().voters, has_lost_entries))
      continue;
    if (const metadata::QueueDef* queue = app.catalogue().find_queue(uid)) return queue;
  }
  return nullptr;
}

/// Whether the copy lacks entries that the comparison with the other copies has found.
bool is_behind(const raft::Core& core) { return core.promised() > core.log().end(); }

/// A queue whose copy on this node is behind, or null. Such a copy may lack a change of the voters,
/// and so cannot tell whether the queue needs its vote.
const metadata::QueueDef* queue_with_outdated_copy(const Member& app, bool knows_leader) {
  for (const storage::GroupUid uid : app.replica().groups()) {
    const raft::Core& core = *app.replica().core(uid);
    if (!is_behind(core) || knows_leader != (core.leader() != raft::kNoNode)) continue;
    const metadata::QueueDef* queue = app.catalogue().find_queue(uid);
    if (queue != nullptr && queue->still_has_copy(app.self().value)) return queue;
  }
  return nullptr;
}

}  // namespace

void start_broker_again(Host& host) {
  host.start_app([&host](const Result<void>& result) {
    if (!result)
      host.log().error(LogArea::cluster, "the broker does not start again: {}",
                       result.error().text);
  });
}

std::vector<std::uint64_t> LostMembers::lost_here() const {
  std::vector<std::uint64_t> ids;
  const Member* app = host_.member();
  if (app == nullptr) return ids;
  const replica::RollbackGuard& guard = app->guard();
  std::set<raft::NodeId> lost = guard.once_outdated();
  for (const auto& [id, entries] : app->replica().lost_entries()) lost.insert(id);
  for (const std::uint64_t id : marks_.lost()) lost.emplace(id);
  // This node's id means that the others lost entries (last_resort.h).
  lost.erase(app->self());
  for (const raft::NodeId id : lost)
    if (!keeps_identity(*app, id) || guard.is_outdated(id)) ids.push_back(id.value);
  return ids;
}

/// Rejoins one member at a time, and only while all others are present and counted, so that no
/// majority depends on it.
void LostMembers::tick() {
  const Member* app = host_.member();
  const Millis now = host_.now();
  if (app == nullptr || !app->leads() || now < look_at_) return;
  look_at_ = now + kLostEvery;
  const raft::Config config = app->counted().config;
  const auto all = roster_.members();
  const bool some_stand_by = membership::limits_voters(app->catalogue());
  const bool whole = std::all_of(all.begin(), all.end(), [&](const metadata::MemberDef& member) {
    const raft::NodeId id(member.id);
    return member.ram || ((some_stand_by || config.is_voter(id)) &&
                          (id == app->self() || host_.is_connected(id)));
  });
  std::vector<metadata::MemberDef> lost;
  for (const auto& member : all)
    if (!member.ram && app->standings().of(member.id).has(membership::Reason::lost_entries))
      lost.push_back(member);
  std::erase_if(lost, [&](const metadata::MemberDef& member) {
    return keeps_identity(*app, raft::NodeId(member.id));
  });
  if (lost.empty()) return;
  const metadata::MemberDef& one = lost[turn_++ % lost.size()];
  const auto tell = [this, name = one.name](const std::string& outcome) {
    std::string& said = said_[name];
    if (std::exchange(said, outcome) == outcome) return;
    host_.log().error(LogArea::cluster,
                      "node {} lost entries that it had acknowledged: its disc lost synced data, "
                      "or an older copy of its data was restored. The other nodes send it the data "
                      "that they have, and it must join again as a new member: {}",
                      name, outcome);
  };
  const replica::RollbackGuard& guard = app->guard();
  if (guard.is_outdated(raft::NodeId(one.id)) || !guard.may_lead_queues()) return;
  if (!whole) return tell("it waits until all other disc nodes run");
  if (auto may = membership::may_replace_lost(app->catalogue(), one.id); !may)
    return tell(
        "this needs an operator, since " + may.error().text +
        ". When they are empty or not needed, type on that node: 'rabbitmqctl stop_app', 'reset', "
        "'join_cluster' and 'start_app'");
  if (raft::NodeId(one.id) == app->self()) {
    const auto begun = come_back_as_new();
    return tell(begun ? "it begins now" : begun.error().text);
  }
  env_.ask(one.name, "lost_entries", {{"node_id", membership::to_hex(one.node_id)}},
           host_.options().status_timeout_ms,
           [tell, alive = std::weak_ptr<char>(alive_)](const Result<json::value>& answer) {
             if (!alive.expired()) tell(answer ? "it begins now" : answer.error().text);
           });
}

/// A copy that hears no leader for long is no member of its group, or the group has no leader even
/// with its vote. Nothing refills such a copy, so that wait is limited.
Result<void> LostMembers::check_refilled(const Member& app) {
  const raft::Core* catalogue = app.metadata_core();
  if (!app.guard().may_lead_queues() || catalogue == nullptr || is_behind(*catalogue))
    return make_error(Errc::unavailable, "it waits until its copy of the metadata is up to date");
  const metadata::QueueDef* queue = queue_with_outdated_copy(app, true);
  if (queue != nullptr) {
    leaderless_refusals_ = 0;
  } else if (leaderless_refusals_ < kLeaderlessRefusalsMax) {
    queue = queue_with_outdated_copy(app, false);
    if (queue != nullptr) ++leaderless_refusals_;
  }
  if (queue == nullptr) return {};
  return make_error(Errc::unavailable,
                    fmt::format("it waits until its copy of queue '{}' in vhost '{}' is refilled, "
                                "because that queue may need its vote",
                                queue->name, queue->vhost));
}

Result<void> LostMembers::come_back_as_new() {
  const Member* app = host_.member();
  if (app == nullptr || !host_.operations().doing().empty() || env_.state().alone() ||
      env_.state().ram)
    return make_error(Errc::conflict, "it is busy with another change");
  if (host_.now() < rejoin_not_before_)
    return make_error(Errc::conflict, "it failed and tries again later; its log says why");
  if (auto refilled = check_refilled(*app); !refilled) return refilled;
  if (auto critical = membership::rejoin_critical_text(app->table()); !critical.empty())
    return make_error(Errc::unavailable, "it waits: " + critical);
  if (const metadata::QueueDef* queue = queue_to_refill(*app))
    return make_error(Errc::unavailable,
                      fmt::format("it waits: it may have the only complete copy of queue '{}' in "
                                  "vhost '{}', because another copy has lost entries too",
                                  queue->name, queue->vhost));
  rejoin_not_before_ = host_.now() + kAnewAgain;
  leaderless_refusals_ = 0;
  host_.log().error(
      LogArea::cluster,
      "this node lost entries that it had acknowledged: its disc lost synced data, or an older "
      "copy of its data was restored. It stops its broker and joins again as a new member, with "
      "all data from the other nodes");
  // The caller is answered first.
  host_.scheduler().defer([this] {
    host_.stop_app([this] {
      const auto start = [this](const Result<std::string>& rebuilt) {
        if (!rebuilt)
          env_.warn("this node could not join again as a new member: " + rebuilt.error().text);
        start_broker_again(host_);
      };
      host_.operations().rebuild(start, membership::kKeptStore);
    });
  });
  return {};
}

}  // namespace warren::lifecycle
