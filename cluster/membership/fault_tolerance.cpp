#include "cluster/membership/fault_tolerance.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "cluster/membership/majority.h"
#include "cluster/membership/votes.h"
#include "cluster/membership/witness_status.h"
#include "cluster/metadata/catalogue.h"
#include "cluster/replica/replica_node.h"

namespace warren::membership {

namespace {

Survival queue_survival(const MemberTable& table, const Standings& standings,
                        const raft::Config& config, const std::vector<raft::NodeId>& failed) {
  return survival(deciding_nodes(config, table.catalogue().members()), standings,
                  Ability::secure_queues, failed);
}

/// Calls `visit` with each membership of the queues that this node leads, with their number, and
/// with the standings of their copies.
template <class Visit>
void each_led_membership(const MemberTable& table, const Visit& visit) {
  const raft::Core* core = table.replica().core(replica::kMetadataGroup);
  std::map<raft::Config, std::size_t> apart;
  if (core != nullptr && core->role() == raft::Role::leader) ++apart[core->config()];
  for (const std::uint64_t uid : table.queues_with_failed_copies()) {
    const raft::Core* queue = table.replica().core(uid);
    if (queue == nullptr || queue->role() != raft::Role::leader) continue;
    ++apart[queue->config()];
    visit(queue->config(), 1, table.copy_standings(uid));
  }
  for (const auto& [config, groups] : table.replica().shared().memberships()) {
    const std::size_t others = apart[config];
    if (groups.led > others) visit(config, groups.led - others, table.standings());
  }
}

std::string uncounted_suffix(const MemberTable& table, const Standings& standings,
                             const std::vector<raft::NodeId>& among) {
  std::string text;
  for (const std::string& clause : uncounted_members(table, standings, among))
    text += "; " + clause;
  return text;
}

/// Null if this node does not know the voters of the queue.
const raft::Config* known_config(const MemberTable& table, const metadata::QueueDef& queue) {
  const raft::Core* core = table.replica().core(queue.uid);
  return core != nullptr && !core->config().voters.empty() ? &core->config() : nullptr;
}

/// A group of one has no other member to wait for.
bool shares_votes(const MemberTable& table, const raft::Config& config) {
  return config.voters.size() > 1 && config.is_voter(table.self());
}

/// Whether the queue would have only failed copies in service without this member's sound one.
bool has_last_sound_copy(const MemberTable& table, const metadata::QueueDef& queue,
                         raft::NodeId node) {
  const Standings copies = table.copy_standings(queue.uid);
  const auto has_failed = [&](std::uint64_t id) { return copies.of(id).has(Reason::failed_copy); };
  const auto serves = [&](std::uint64_t id) {
    return !has_failed(id) && copies.can(id, Ability::vote_on_queues);
  };
  const auto takes_over = [&](std::uint64_t id) {
    return id != node.value && serves(id) && copies.can(id, Ability::stay);
  };
  return queue.still_has_copy(node.value) && serves(node.value) &&
         std::ranges::any_of(queue.replicas, has_failed) &&
         std::ranges::none_of(queue.replicas, takes_over);
}

std::vector<const metadata::QueueDef*> last_sound_copies(const MemberTable& table,
                                                         raft::NodeId node) {
  std::vector<const metadata::QueueDef*> queues;
  for (const std::uint64_t uid : table.queues_with_failed_copies())
    if (const auto* def = table.catalogue().find_queue(uid);
        def != nullptr && has_last_sound_copy(table, *def, node))
      queues.push_back(def);
  return queues;
}

/// Says how the copies that are out of service come back. No retry helps a damaged one.
std::string advice_on_copies(const MemberTable& table,
                             const std::vector<const metadata::QueueDef*>& queues) {
  std::set<std::string_view> steps;
  for (const metadata::QueueDef* queue : queues) {
    const Standings copies = table.copy_standings(queue->uid);
    for (const std::uint64_t id : queue->replicas) {
      const Standing standing = copies.of(id);
      if (standing.has(Reason::closed_copy))
        steps.insert(
            "wait until their damaged copies are rebuilt ('rabbitmqctl repair_queue --dry-run' "
            "shows what prevents that)");
      else if (standing.has(Reason::failed_copy))
        steps.insert("bring their failed copies back first with 'rabbitmqctl retry_queue'");
    }
  }
  return fmt::format("{}", fmt::join(steps, ", and "));
}

std::string last_sound_text(const MemberTable& table, raft::NodeId node,
                            const std::vector<const metadata::QueueDef*>& queues) {
  if (queues.empty()) return "";
  return fmt::format(
      "{} queues have their last copy in service on node {}, among them '{}' in vhost '{}'; {}",
      queues.size(), table.name(node), queues.front()->name, queues.front()->vhost,
      advice_on_copies(table, queues));
}

Result<void> keeps_sound_copies(const MemberTable& table, raft::NodeId node,
                                const std::vector<const metadata::QueueDef*>& queues) {
  if (queues.empty()) return {};
  return make_error(Errc::unavailable, last_sound_text(table, node, queues));
}

struct CriticalQueues {
  std::vector<const metadata::QueueDef*> replicated;   ///< would lose their majority
  std::vector<const metadata::QueueDef*> only_copies;  ///< of quorum queues and streams
};

CriticalQueues critical_queues(const MemberTable& table, const Standings& standings) {
  const std::vector self{table.self()};
  const auto needs_this_vote = [&](const raft::Config& config, const Standings& copies) {
    return config.voters == self ||
           (shares_votes(table, config) && !queue_survival(table, copies, config, self).survives());
  };
  // The few distinct memberships are judged first, because there may be very many queues.
  std::set<raft::Config> critical;
  for (const auto& [config, groups] : table.replica().shared().memberships())
    if (needs_this_vote(config, standings)) critical.insert(config);
  const std::vector<std::uint64_t> apart = table.queues_with_failed_copies();
  if (critical.empty() && apart.empty()) return {};
  const auto is_critical = [&](std::uint64_t uid, const raft::Config& config) {
    return std::ranges::binary_search(apart, uid)
               ? needs_this_vote(config, table.copy_standings(uid, standings))
               : critical.contains(config);
  };
  // The only vote is critical if other replicas should vote too, or if this replica is leaving.
  const auto should_share = [&](const metadata::QueueDef& def) {
    return !def.has_copy(table.self().value) ||
           (def.replicas.size() > 1 && !has_one_vote(def, table.catalogue()));
  };
  CriticalQueues queues;
  for (const auto& [vhost, entry] : table.catalogue().vhosts())
    entry.each_queue([&](const metadata::QueueDef& def) {
      const raft::Core* core =
          def.still_has_copy(table.self().value) ? table.replica().core(def.uid) : nullptr;
      if (core == nullptr || !is_critical(def.uid, core->config())) return;
      if (core->config().voters != self || should_share(def))
        queues.replicated.push_back(&def);
      else if (def.replicas.size() == 1 && def.type != metadata::QueueType::classic)
        queues.only_copies.push_back(&def);
    });
  return queues;
}

std::string critical_metadata_text(const MemberTable& table, const Standings& standings) {
  const std::vector self{table.self()};
  if (const raft::Config config = table.metadata_config();
      shares_votes(table, config) &&
      !survival(config, standings, Ability::secure_metadata, self).survives()) {
    const Survival now = survival(config, standings, Ability::secure_metadata);
    return fmt::format(
        "{} of {} disc nodes are up: the cluster's metadata would lose its majority if node {} "
        "failed; stopped in order, it hands its vote over first{}",
        now.able, now.voters, table.name(table.self()),
        uncounted_suffix(table, standings, config.voters));
  }
  return "";
}

std::string critical_queues_text(const MemberTable& table, const Standings& standings,
                                 const std::vector<const metadata::QueueDef*>& queues) {
  if (queues.empty()) return "";
  const metadata::QueueDef* first = queues.front();
  return fmt::format(
      "{} queues would lose their majority if node {} failed, among them '{}' in vhost '{}'; "
      "stopped in order, it hands its votes over first{}",
      queues.size(), table.name(table.self()), first->name, first->vhost,
      uncounted_suffix(table, table.copy_standings(first->uid, standings),
                       all_voting(first->replicas).voters));
}

std::string critical_text(const MemberTable& table, const Standings& standings) {
  if (std::string text = critical_metadata_text(table, standings); !text.empty()) return text;
  return critical_queues_text(table, standings, critical_queues(table, standings).replicated);
}

/// A vote does not prove that a copy is complete: a new copy may have one while it is filled.
bool another_voter_is_complete(const raft::Core& core) {
  const raft::Config& config = core.config();
  if (!config.is_voter(core.self())) return true;
  if (core.role() != raft::Role::leader)
    return core.leader() != raft::kNoNode || config.voters.size() > 2;
  const raft::Index needed = core.effective() ? core.commit_index() : core.log().last_index();
  return std::ranges::any_of(config.voters, [&](raft::NodeId voter) {
    const raft::Progress* progress = core.progress(voter);
    return progress != nullptr && progress->match() >= needed;
  });
}

Result<void> check_removal(const MemberTable& table, const raft::Config& config, Ability ability,
                           raft::NodeId leaving, const std::string& whose) {
  // With no other voter, the code that applies the change decides whether the last replica may go.
  if (config.voters.size() == 1) return {};
  const Standings& standings = table.standings();
  const raft::Config before = raft::make_config(config.voters);
  raft::Config after = before;
  std::erase(after.voters, leaving);
  // The removal of a member that is down may be the very thing that an abstaining node waits for.
  const bool has_majority =
      survival(before, standings, standings.can(leaving, ability) ? Ability::answer : ability)
          .survives();
  if (after == before || !has_majority || survival(after, standings, ability).survives()) return {};
  std::vector<std::string> away;
  for (const raft::NodeId voter : after.voters)
    if (!standings.can(voter, ability)) away.push_back(table.name(voter));
  const std::string uncounted = uncounted_suffix(table, standings, after.voters);
  return make_error(
      Errc::unavailable,
      fmt::format(
          "no_majority_left: without {} {} would have no majority, as {} {} that first; "
          "or, if it never comes back: rabbitmqctl forget_cluster_node",
          table.name(leaving), whose, fmt::join(away, ", "),
          uncounted.empty() ? "does not answer. Start" : "cannot vote" + uncounted + ". Repair"));
}

}  // namespace

CanLose metadata_can_lose(const MemberTable& table, const Standings& standings) {
  std::vector<metadata::MemberDef> members;
  for (const auto& [id, member] : table.catalogue().members())
    if (!member.ram) members.push_back(member);
  std::ranges::sort(members, {}, &metadata::MemberDef::name);
  const raft::Config config = table.metadata_config();
  Survival now = survival(config, standings, Ability::secure_metadata);
  // A majority on which no promise can rest is still a majority, and needs no forced start.
  if (survival(config, standings, Ability::vote_on_metadata).survives())
    now.able = std::max(now.able, now.needed);
  CanLose out =
      can_lose(now.voters, now.able, members.size() - std::min(members.size(), now.voters));
  if (!metadata::has_witness(table.catalogue().members())) return out;
  return with_witness(std::move(out), members, [&](const metadata::MemberDef& member) {
    return standings.can(member.id, Ability::write);
  });
}

QueueLosses led_queues(const MemberTable& table) {
  QueueLosses out;
  each_led_membership(
      table, [&](const raft::Config& config, std::size_t queues, const Standings& copies) {
        out.add(deciding_nodes(config, table.catalogue().members()), queues, copies);
      });
  return out;
}

std::size_t led_queues_surviving(const MemberTable& table, const std::vector<raft::NodeId>& nodes) {
  std::size_t sum = 0;
  each_led_membership(table,
                      [&](const raft::Config& config, std::size_t queues, const Standings& copies) {
                        if (queue_survival(table, copies, config, nodes).survives()) sum += queues;
                      });
  return sum;
}

std::optional<Reason> why_uncounted(Standing standing) {
  if (!standing.can(Ability::answer) || standing.has(Reason::ram)) return std::nullopt;
  const auto for_metadata = standing.why_not(Ability::secure_metadata);
  const auto for_queues = standing.why_not(Ability::secure_queues);
  if (for_metadata && for_queues) return std::min(for_metadata, for_queues);
  return for_metadata ? for_metadata : for_queues;
}

std::vector<std::string> uncounted_members(const MemberTable& table, const Standings& standings,
                                           const std::vector<raft::NodeId>& among) {
  std::vector<std::string> clauses;
  for (const raft::NodeId node : among) {
    const auto reason = why_uncounted(standings.of(node));
    if (!reason) continue;
    clauses.push_back(
        fmt::format("{} {}, and counts as down{}", table.name(node), reason_text(*reason),
                    reason == Reason::lost_entries ? " until it has joined as a new member" : ""));
  }
  return clauses;
}

std::string last_sound_copy_text(const MemberTable& table) {
  return last_sound_text(table, table.self(), last_sound_copies(table, table.self()));
}

std::string quorum_critical_text(const MemberTable& table) {
  if (std::string text = last_sound_copy_text(table); !text.empty()) return text;
  return critical_text(table, table.standings());
}

QuorumVerdict quorum_critical_verdict(const MemberTable& table) {
  if (auto queues = last_sound_copies(table, table.self()); !queues.empty())
    return {last_sound_text(table, table.self(), queues), std::move(queues)};
  const Standings& standings = table.standings();
  auto [replicated, only_copies] = critical_queues(table, standings);
  QuorumVerdict verdict{critical_metadata_text(table, standings), std::move(replicated)};
  if (verdict.text.empty()) verdict.text = critical_queues_text(table, standings, verdict.queues);
  if (only_copies.empty()) return verdict;
  verdict.text += fmt::format(
      "{}{} quorum queues or streams have their only copy on node {}, and are unavailable while it "
      "is down, among them '{}' in vhost '{}'",
      verdict.text.empty() ? "" : "; ", only_copies.size(), table.name(table.self()),
      only_copies.front()->name, only_copies.front()->vhost);
  verdict.queues.insert(verdict.queues.end(), only_copies.begin(), only_copies.end());
  return verdict;
}

std::string rejoin_critical_text(const MemberTable& table) {
  return critical_text(table, Standings([&table](raft::NodeId node) {
                         return table.standings().of(node).set(Reason::lost_entries, false);
                       }));
}

Result<void> majority_runs(const MemberTable& table, const std::string& way_out) {
  const raft::Config config = table.metadata_config();
  const Survival now = survival(config, table.standings(), Ability::vote_on_metadata);
  if (now.survives()) return {};
  std::vector<std::string> missing;
  for (const raft::NodeId voter : config.members())
    if (config.is_voter(voter) && !table.standings().can(voter, Ability::vote_on_metadata))
      missing.push_back(table.name(voter));
  return make_error(
      Errc::unavailable,
      fmt::format("no_majority: {} of {} disc nodes run, {} are needed to change the list of "
                  "members; missing: {}{}. Start them; {}",
                  now.able, now.voters, now.needed, fmt::join(missing, ", "),
                  uncounted_suffix(table, table.standings(), config.voters), way_out));
}

Result<void> may_lose_copy(const MemberTable& table, const metadata::QueueDef& queue,
                           std::uint64_t member) {
  if (!queue.still_has_copy(member)) return {};
  if (has_last_sound_copy(table, queue, raft::NodeId(member)))
    return keeps_sound_copies(table, raft::NodeId(member), {&queue});
  const raft::Config* config = known_config(table, queue);
  return check_removal(table, config != nullptr ? *config : all_voting(queue.replicas),
                       Ability::vote_on_queues, raft::NodeId(member),
                       fmt::format("queue '{}' in vhost '{}'", queue.name, queue.vhost));
}

Result<void> may_go(const MemberTable& table, std::uint64_t member) {
  if (member == 0) return {};
  Result<void> may = check_removal(table, table.metadata_config(), Ability::vote_on_metadata,
                                   raft::NodeId(member), "the cluster's metadata");
  if (may)
    may = keeps_sound_copies(table, raft::NodeId(member),
                             last_sound_copies(table, raft::NodeId(member)));
  // Queues with the same members have the same verdict.
  std::set<raft::Config> configs;
  std::set<std::vector<std::uint64_t>> placements;
  for (const auto& [vhost, entry] : table.catalogue().vhosts())
    entry.each_queue([&](const metadata::QueueDef& queue) {
      if (!may || !queue.still_has_copy(member)) return;
      const raft::Config* config = known_config(table, queue);
      if (config != nullptr ? configs.insert(*config).second
                            : placements.insert(queue.replicas).second)
        may = may_lose_copy(table, queue, member);
    });
  return may;
}

/// Only the leaving node knows all groups in which it votes. A queue that is meant to have no other
/// replica is removed with the node.
Result<void> queues_go_on(const MemberTable& table) {
  const raft::NodeId self = table.self();
  const Look look = look_at(table.standings(), GroupKind::queue);
  for (const storage::GroupUid uid : table.replica().groups()) {
    const auto* def = table.catalogue().find_queue(uid);
    if (def == nullptr) continue;
    const raft::Core& core = *table.replica().core(uid);
    if (goes_on_without(core.config(), self, look) && another_voter_is_complete(core)) continue;
    if (def->copies <= 1 && def->replicas == std::vector{self.value} && def->leaving.empty())
      continue;
    return make_error(
        Errc::unavailable,
        fmt::format("no_majority_left: without {} queue '{}' in vhost '{}' would have no majority, "
                    "and could lose confirmed messages: its other copies are down or not up to "
                    "date. Start this node and theirs, and try again later; or delete the queue",
                    table.name(self), def->name, def->vhost));
  }
  return keeps_sound_copies(table, self, last_sound_copies(table, self));
}

}  // namespace warren::membership
