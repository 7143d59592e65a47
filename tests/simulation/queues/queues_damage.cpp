// Permanent losses: discs with their data, and hosts that never return. The simulated nodes react
// as the real ones do, and the operator follows docs/repair/recovery.md.
#include <algorithm>
#include <set>
#include <utility>

#include "cluster/membership/duties.h"
#include "cluster/placement/recovery_plan.h"
#include "cluster/raft/quorum.h"
#include "node/queues/logs/group_members.h"
#include "tests/simulation/queues/queues.h"

namespace warren::simulation {

using server::CopyReport;

/// Every copy that the catalogue counts on can be read, as far as anybody knows.
bool Queues::is_whole() const {
  return std::ranges::none_of(hosts_, [](const auto& host) {
    return host->damaged || host->disc.rotten() || (host->away && host->is_listed());
  });
}

void Queues::inject_damage(Host& host, const Fault& fault) {
  switch (fault.kind) {
    case FaultKind::disc_damage: {
      if (!may_damage(host)) return;
      const auto groups = host.replica->groups();
      host.stop(true);
      host.damaged = !groups.empty() && host.disc.damage(groups[fault.b % groups.size()]);
      world_.after(300'000, [&host] { host.start(); });
      return;
    }
    case FaultKind::disc_rot:
      if (may_damage(host) && host.disc.rot()) host.may_rejoin = true;
      return;
    case FaultKind::disc_lost:
      if (!may_damage(host)) return;
      host.lose_store();
      return host.start();
    case FaultKind::host_lost:
      lose(host);
      if (fault.b % 3 == 0) lose(*hosts_[(fault.a + 1 + fault.b) % hosts_.size()]);
      return;
    default: return;
  }
}

// ---- damaged discs ------------------------------------------------------------------------------

/// The operator of this world replaces a member only through a majority of the others. After a
/// forced start, the cluster can be too small for that until the lost hosts have joined again.
bool Queues::others_can_replace(const Host& victim) {
  const raft::Config* metadata = settled_members(replica::kMetadataGroup);
  const auto stays = [&](NodeId node) {
    const Host* host = host_of(node);
    return host != nullptr && host != &victim && !host->away;
  };
  const auto stops = [](const auto& host) { return host->stopping; };
  return victim.up() && std::ranges::none_of(hosts_, stops) && metadata != nullptr &&
         raft::has_quorum(*metadata, stays) && world_.now() >= removal_until_ &&
         membership::may_replace_lost(catalogue_, victim.id.value);
}

/// No majority survives more than one disc that has lost data.
bool Queues::may_damage(const Host& victim) {
  if (!is_whole() || !others_can_replace(victim)) return false;
  return std::ranges::all_of(truths_, [&](const auto& entry) {
    return entry.second->is_deleted() || others_hold_all(victim, entry.first);
  });
}

bool Queues::others_hold_all(const Host& victim, QueueUid uid) {
  const raft::Config* members = settled_members(uid);
  if (members == nullptr) return false;
  const raft::Core& core = *leader_of(uid)->replica->core(uid);
  if (members->is_voter(victim.id) && members->voters.size() < 3) return false;
  return std::ranges::all_of(members->voters, [&](NodeId node) {
    const Host* host = host_of(node);
    if (host == &victim) return true;
    const raft::Core* other = host != nullptr && host->up() ? host->replica->core(uid) : nullptr;
    return other != nullptr && config_index(*other) == config_index(core) &&
           host->disc.holds(uid, core.commit_index());
  });
}

// ---- hosts that never come back -----------------------------------------------------------------

/// A host may be lost only if the catalogue keeps its majority and each queue keeps a replica,
/// however incomplete. A leaving replica does not count.
bool Queues::may_lose(const Host& victim) {
  if (gone_ == 2 || !others_can_replace(victim)) return false;
  for (const auto& host : hosts_)
    if (host->damaged || host->disc.rotten() || (host->away && !host->gone)) return false;
  return std::ranges::all_of(std::array{QueueUid{7}, QueueUid{9}}, [&](QueueUid uid) {
    const auto* def = catalogue_.find_queue(uid);
    return std::ranges::any_of(hosts_, [&](const auto& host) {
      const raft::Core* core =
          host.get() != &victim && host->up() ? host->replica->core(uid) : nullptr;
      return core != nullptr && core->config().is_member(host->id) && def->has_copy(host->id.value);
    });
  });
}

void Queues::lose(Host& host) {
  if (!may_lose(host)) return;
  world_.trace("n{} never comes back", host.id.value);
  host.stop(damage_->chance(1, 2));
  host.away = host.gone = true;
  ++gone_;
}

void Queues::operator_of_losses() {
  world_.after(damage_->between(300'000, 1'500'000), [this] { operator_of_losses(); });
  Host* through = host_with_majority();
  if (through == nullptr) return;
  forget_lost();
  recover_queues(*through);
}

/// Sometimes; and when a queue needs it: `rabbitmqctl forget_cluster_node`.
void Queues::forget_lost() {
  const auto comes_back = [this](NodeId node) {
    const Host* host = host_of(node);
    return host != nullptr && !host->gone;
  };
  const bool stands = std::ranges::any_of(hosts_, [&](const auto& host) {
    if (!host->up()) return false;
    return std::ranges::any_of(host->replica->groups(), [&](QueueUid uid) {
      const raft::Core& core = *host->replica->core(uid);
      return core.leader() == raft::kNoNode && !core.config().voters.empty() &&
             !raft::has_quorum(core.config(), comes_back);
    });
  });
  if (!stands && !damage_->chance(1, 30)) return;
  for (const auto& host : hosts_)
    if (host->gone && host->is_listed()) forget(host->machine.state_file.node_id);
}

/// `rabbitmqctl force_recover`, as admin_recover.cpp does it.
void Queues::recover_queues(Host& through) {
  std::map<QueueUid, std::vector<CopyReport>> reports;
  std::set<std::string> answered;
  for (const auto& host : hosts_) {
    const bool hears = host.get() == &through || (!network_.cut(host->slot, through.slot) &&
                                                  !network_.cut(through.slot, host->slot));
    if (!host->awake() || !hears) continue;
    answered.insert(host->name());
    const auto& members = host->groups->members();
    const auto& known = host->broker->queues().leaderless();
    for (QueueUid uid = members.next_to_look_at(known, 0); uid != 0;
         uid = members.next_to_look_at(known, uid))
      if (const auto copy = members.without_leader(uid))
        reports[uid].push_back({host->name(), copy->end, copy->committed, copy->messages,
                                copy->rest.voters, copy->rest.gone.size(), copy->rest.lost});
  }
  const metadata::Catalogue& known = through.broker->catalogue();
  for (const auto& [uid, copies] : reports) {
    const auto* def = known.find_queue(uid);
    if (def == nullptr) continue;
    std::vector<std::string> holders;
    for (const auto* list : {&def->replicas, &*def->leaving})
      for (const std::uint64_t id : *list)
        if (const auto* member = known.find_member(id)) holders.push_back(member->name);
    const auto choice = server::choose_copy(copies, holders, answered);
    if (!choice || !choice->obstacle.empty()) continue;
    Host& host = **std::ranges::find(hosts_, choice->copy->node,
                                     [](const auto& each) { return each->name(); });
    world_.after(damage_->between(500, 50'000),
                 [this, &host, life = host.life, uid = uid, end = choice->copy->end] {
                   if (life == host.life) on(host, [&] { take_over(host, uid, end); });
                 });
  }
}

void Queues::take_over(Host& host, QueueUid uid, raft::LogEnd end) {
  if (host.replica->core(uid) == nullptr) return;  // it was deleted meanwhile
  const std::uint64_t kept = kept_by(host, uid);
  if (!host.groups->members().take_over(uid, end)) return;
  world_.trace("q{} goes on with the copy of n{}, which has what was agreed on up to {}", uid,
               host.id.value, kept);
  for (const auto& other : hosts_)
    if (other.get() != &host && other->up() && other->replica->core(uid) != nullptr &&
        kept_by(*other, uid) > kept)
      throw Violation{"best-copy-leads",
                      fmt::format("q{} goes on with the copy of n{}, though n{} has more", uid,
                                  host.id.value, other->id.value)};
  go_on_from(uid, kept);
}

void Queues::go_on_from(QueueUid uid, std::uint64_t kept) {
  ++recovered_;
  if (!truth(uid).recovered(kept)) return;
  // Forgets the deliveries of the lost messages.
  fresh_.erase(fresh_.lower_bound({uid, 0}), fresh_.lower_bound({uid + 1, 0}));
}

/// The last of the agreed records that this copy has, with all before it; UINT64_MAX = it has all.
std::uint64_t Queues::kept_by(Host& host, QueueUid uid, bool only_on_disc) {
  const Disc::OnLoop checker(host.disc, false);
  const raft::Core& core = *host.replica->core(uid);
  const std::uint64_t last = only_on_disc ? core.durable_index() : core.log().last_index();
  const std::uint64_t missing = truth(uid).first_missing(
      std::min(core.commit_index(), last), [&](std::uint64_t index, std::uint64_t hash) {
        if (index > last) return false;
        const auto entry = host.replica->entry(uid, index);
        return entry && QueueTruth::hash(entry->bytes) == hash;
      });
  return missing == 0 ? UINT64_MAX : missing - 1;
}

/// Which queue misses a copy that some node has a place for; "" when none does.
std::string Queues::uncopied() {
  const auto runs = std::ranges::count(hosts_, false, [](const auto& host) { return host->gone; });
  for (const QueueUid uid : {QueueUid{7}, QueueUid{9}}) {
    const auto* def = catalogue_.find_queue(uid);
    const auto copies = std::ranges::count_if(
        hosts_, [def](const auto& host) { return !host->gone && def->has_copy(host->id.value); });
    if (copies < std::min<std::ptrdiff_t>(def->copies, runs))
      return fmt::format("q{} has {} copies of {} that can be read", uid, copies, def->copies);
  }
  return "";
}

}  // namespace warren::simulation
