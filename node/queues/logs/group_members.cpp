#include "node/queues/logs/group_members.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <utility>

#include "cluster/membership/duties.h"
#include "cluster/membership/reconcile.h"
#include "cluster/membership/votes.h"
#include "cluster/raft/quorum.h"
#include "cluster/replica/pacer.h"
#include "node/queues/logs/copy_machine.h"

namespace warren::queue_logs {

using membership::Ability;
using metadata::ChangeReplica;
using metadata::QueueUid;

bool lacks_membership(const raft::Core& leader, raft::NodeId node) {
  const raft::Progress* progress = leader.progress(node);
  return progress != nullptr && progress->confirmed_ms() != 0 &&
         progress->match() < leader.config_at(leader.commit_index()).first;
}

bool lacks_history(const raft::Core& leader, raft::NodeId node) {
  if (node == leader.self()) return false;
  const raft::Progress* progress = leader.progress(node);
  return progress == nullptr || progress->state() == raft::Progress::State::snapshot ||
         progress->match() < leader.config_at(leader.commit_index()).first;
}

namespace {

constexpr std::size_t kChangingMost = 256;
constexpr int kChangingSteps = 20;  // about a second
// Each new replica costs its node time and disc space. A step pays for three, or for 32 small ones.
constexpr int kChangeCost = 32, kSmallChangeCost = 3, kChangesPerStep = 3 * kChangeCost;

/// Demotes the second of two replicas of a classic queue or a stream to a learner.
std::optional<raft::Config> step_to_one_vote(const metadata::QueueDef& def, const raft::Config& now,
                                             raft::NodeId self, const membership::Look& look) {
  if (!has_one_vote(def) || now.joint() || look(self).rests || !def.has_copy(self.value))
    return std::nullopt;
  if (now.voters.size() != 2 || !now.learners.empty() || !now.is_voter(self)) return std::nullopt;
  const raft::NodeId other = now.voters.front() == self ? now.voters.back() : now.voters.front();
  if (look(other).rests || !look(other).connected) return std::nullopt;
  return raft::make_config({self}, {other});
}

/// Whether the member responds to the leader but is still catching up on a substantial backlog.
bool is_being_filled(const raft::Core& leader, raft::NodeId node, const membership::Look& look) {
  const raft::Progress* progress = leader.progress(node);
  if (progress == nullptr || progress->confirmed_ms() == 0 || progress->lost() != 0) return false;
  const membership::Reachability there = look(node);
  return there.connected && !there.caught_up;
}

/// Two voters need each other, and three need any two. So a third copy votes while it is still
/// being filled: no confirm waits for it, and if the leader dies, its vote elects the other
/// complete copy. The same holds for every even number of voters.
std::optional<raft::Config> give_early_vote(
    const std::map<std::uint64_t, metadata::MemberDef>& members, const metadata::QueueDef& def,
    const raft::Core& leader, const membership::Look& look) {
  const raft::Config& now = leader.config();
  const auto stays = [&](raft::NodeId node) {
    return def.has_copy(node.value) && members.contains(node.value) &&
           !members.at(node.value).ram && !look(node).rests;
  };
  if (now.joint() || now.voters.size() % 2 != 0 || !std::ranges::all_of(now.voters, stays))
    return std::nullopt;
  const auto third = std::ranges::find_if(now.learners, [&](raft::NodeId node) {
    return stays(node) && is_being_filled(leader, node, look);
  });
  if (third == now.learners.end()) return std::nullopt;
  std::vector<raft::NodeId> voters = now.voters, learners = now.learners;
  voters.push_back(*third);
  std::erase(learners, *third);
  return raft::make_config(std::move(voters), std::move(learners));
}

/// An early vote ends before a complete copy is removed, or confirms would wait for the filling.
std::optional<raft::Config> take_early_vote(const metadata::QueueDef& def, const raft::Core& leader,
                                            const membership::Look& look) {
  const raft::Config& now = leader.config();
  const auto goes = [&](raft::NodeId node) { return !def.has_copy(node.value); };
  const auto runs = [&](raft::NodeId node) {
    return (node == leader.self() || look(node).connected) && !look(node).rests;
  };
  if (now.joint() || now.voters.size() % 2 == 0 || std::ranges::none_of(now.voters, goes) ||
      !std::ranges::all_of(now.voters, runs))
    return std::nullopt;
  const auto early = std::ranges::find_if(now.voters, [&](raft::NodeId node) {
    return !goes(node) && is_being_filled(leader, node, look) && lacks_membership(leader, node);
  });
  if (early == now.voters.end()) return std::nullopt;
  std::vector<raft::NodeId> voters = now.voters, learners = now.learners;
  learners.push_back(*early);
  std::erase(voters, *early);
  return raft::make_config(std::move(voters), std::move(learners));
}

}  // namespace

void GroupMembers::step() {
  constexpr std::size_t kAtOnce = 2'000;  // keeps a step under a millisecond
  const auto is_back = [this](raft::NodeId node) {
    return links_.standings.can(node, Ability::take_copies);
  };
  if (std::erase_if(passed_over_, is_back) != 0) look_at_all();
  for (std::size_t n = 0; all_wanted_ && n < kAtOnce; ++n) {
    wanted_to_ = links_.next_copy(wanted_to_);
    if (wanted_to_ == 0) all_wanted_ = false;
    if (all_wanted_) look_at(wanted_to_);
  }
  for (auto at = aside_.begin(); at != aside_.end();) {
    look_at(at->first);
    at = --at->second.steps == 0 ? aside_.erase(at) : std::next(at);
  }
  for (auto at = changing_.begin(); at != changing_.end();)
    at = --at->second == 0 ? changing_.erase(at) : std::next(at);
  changes_ = kChangesPerStep;
  look_at_some();
}

void GroupMembers::continue_step() {
  constexpr int kIdleLooksMost = 4;
  if (unsettled_.size() > kChangingMost && idle_looks_ < kIdleLooksMost) look_at_some();
}

void GroupMembers::look_at_some() {
  constexpr std::size_t kLooks = 250;  // keeps a call under a millisecond
  const std::size_t unsettled = unsettled_.size();
  const auto look = [this](QueueUid uid) {
    if (!is_settled(uid)) return;
    unsettled_.erase(uid);
    changing_.erase(uid);
  };
  ++idle_looks_;
  // A few groups are all reached by the round below.
  const std::size_t first = unsettled > kLooks ? std::min(kLooks / 2, changing_.size()) : 0;
  for (std::size_t n = first; n > 0 && !changing_.empty(); --n) {
    const auto at = changing_.upper_bound(followed_to_);
    look(followed_to_ = (at == changing_.end() ? changing_.begin() : at)->first);
  }
  for (std::size_t n = std::min(kLooks - first, unsettled_.size());
       n > 0 && !unsettled_.empty() && changing_.size() < kChangingMost; --n) {
    const auto at = unsettled_.upper_bound(looked_at_);
    look(looked_at_ = at == unsettled_.end() ? *unsettled_.begin() : *at);
  }
  if (unsettled_.size() < unsettled) idle_looks_ = 0;
}

/// Returns whether this step can still pay for a change of the queue's replicas.
bool GroupMembers::take_budget(QueueUid uid) {
  constexpr std::uint64_t kFewMessages = 100;
  const bool small = unsettled_.size() > kChangingMost && links_.messages(uid) < kFewMessages;
  const int cost = small ? kSmallChangeCost : kChangeCost;
  if (changes_ < cost) return false;
  changes_ -= cost;
  changing_[uid] = kChangingSteps;
  return true;
}

void GroupMembers::hurry(QueueUid uid) {
  const auto allowed = std::exchange(changes_, kChangeCost);
  if (is_settled(uid))
    unsettled_.erase(uid);
  else
    look_at(uid);
  changes_ = allowed;
}

/// A replica that is being removed stays in the group until the new replicas are voters. Otherwise
/// a node failure in between could stop the queue.
void GroupMembers::keep_leaving(const metadata::QueueDef& def, const raft::Config& now,
                                std::map<std::uint64_t, metadata::MemberDef>& members) const {
  if (def.leaving.empty() || has_one_vote(def, links_.owner.catalogue())) return;
  if (std::ranges::none_of(members, [&](const auto& member) {
        return !member.second.ram && !now.is_voter(raft::NodeId(member.first));
      }))
    return;
  for (const std::uint64_t id : def.leaving)
    if (const raft::NodeId node(id);
        now.is_member(node) && links_.standings.can(node, Ability::write))
      members[id] = {.id = id, .ram = !now.is_voter(node)};
}

/// Takes one step towards the membership that the catalogue specifies. Returns true if this node
/// has nothing left to do.
bool GroupMembers::is_settled(QueueUid uid) {
  GroupsOwner& owner = links_.owner;
  const auto* def = owner.catalogue().find_queue(uid);
  const raft::Core* core = links_.replica.core(uid);
  const bool has_awaited_plan = awaiting_plan_.erase(uid) != 0;
  if (def == nullptr || core == nullptr || core->role() != raft::Role::leader) {
    forget(uid);
    return true;
  }
  // Two concurrent changes could remove more replicas than the one surplus replica.
  if (asked_->contains(uid) || !links_.proposed(uid) || !core->effective()) return false;
  std::map<std::uint64_t, metadata::MemberDef> members;
  for (const std::uint64_t id : def->replicas) {
    members[id].id = id;
    if (const auto* member = owner.catalogue().find_member(id))
      members[id].ram = member->ram;  // a RAM node gets no vote
  }
  keep_leaving(*def, core->config(), members);
  if (const auto aside = aside_.find(uid); aside != aside_.end())
    members.erase(aside->second.member.value);
  const bool rests = !links_.standings.can(links_.self, Ability::stay);
  // A leader whose replica is being removed needs another voter to hand over to.
  const bool witnessed = metadata::has_witness(owner.catalogue().members());
  const bool alone = !witnessed && def->type != metadata::QueueType::quorum &&
                     def->has_copy(links_.self.value) && def->replicas.size() <= 2 &&
                     core->config().voters == std::vector{links_.self} && !rests;
  // Only a voter can become the leader, so every kind of hand-over waits for the backlog here.
  const UnloggedBacklog backlog = backlog_of(uid);
  const bool awaits_backlog =
      backlog == UnloggedBacklog::movable || backlog == UnloggedBacklog::paused;
  const membership::Look look =
      membership::look_at(links_.standings, membership::GroupKind::queue,
                          [core](raft::NodeId node) { return membership::caught_up(*core, node); });
  auto step = witnessed ? std::nullopt : step_to_one_vote(*def, core->config(), links_.self, look);
  if (!step) step = take_early_vote(*def, *core, look);
  if (!step)
    step = membership::next_step(members, core->config(), links_.self, [&](raft::NodeId node) {
      membership::Reachability there = look(node);
      there.caught_up = there.caught_up && !alone;  // is not promoted automatically
      if (awaits_backlog && core->config().voters.size() == 1) there.caught_up = false;
      // A node that is heard may not hear this one. It gets its vote back only after it has
      // acknowledged the loss of that vote, or the group would wait for it again.
      if (witnessed && !core->config().is_voter(node) && lacks_membership(*core, node))
        there.caught_up = false;
      return there;
    });
  if (!step) step = give_early_vote(members, *def, *core, look);
  if (step) {
    const bool must_lead = awaits_backlog || (backlog == UnloggedBacklog::immovable && !rests);
    if (must_lead && !step->is_voter(links_.self)) return false;
    if (links_.permits && !links_.permits(uid, core->config(), *step)) return false;
    if (!step->is_voter(links_.self)) {  // This node loses the leadership with its vote.
      links_.replica.pacer().before_transfer(uid);
      if (!links_.proposed(uid)) return false;
    }
    // The membership entry occupies a log index, so the queue's next record must skip it.
    if (!links_.replica.change_config(uid, core->term(), *step)) return false;
    links_.skip(uid);
    changing_[uid] = kChangingSteps;
    idle_looks_ = 0;
    return false;
  }
  const auto left = std::find_if(def->leaving.begin(), def->leaving.end(), [&](std::uint64_t id) {
    return !core->config().is_member(raft::NodeId(id));
  });
  if (left != def->leaving.end() && !core->config_pending())
    owner.apply_all({ChangeReplica{uid, *left, ChangeReplica::What::gone}},
                    [](const Result<void>&) {});
  if (const auto rescue = change_for_stop(*def, links_.self)) {
    if (take_budget(uid)) change(*def, *rescue);
    return false;
  }
  const auto& config = core->config();
  // The next voter has not caught up yet.
  if (rests && membership::has_to_give(config, core->config_pending(), links_.self, look))
    return false;
  // While a replica is not a voter yet, the group may not survive the next failure.
  const std::size_t votes = has_one_vote(*def, owner.catalogue()) ? 1 : def->replicas.size();
  const bool complete = def->leaving.empty() && !config.joint() && config.voters.size() == votes &&
                        config.voters.size() + config.learners.size() == def->replicas.size();
  if (!complete && (config.joint() || !cannot_wait(*def, links_.plan(*def)))) return false;
  if (!has_its_copies(*def)) return false;
  if (!awaits_plan(uid)) return true;
  if (!has_awaited_plan) ++plan_requests_;
  return complete;  // A replica that is being filled must get its vote even if no plan comes.
}

std::optional<CopyChange> GroupMembers::change_for_stop(const metadata::QueueDef& def,
                                                        raft::NodeId leader) const {
  const metadata::Members& members = links_.owner.catalogue().members();
  // A witness would mark the new replica as out of sync with a node that cannot clear the mark.
  if (def.replicas.size() == 1 && metadata::has_witness(members)) return std::nullopt;
  const auto stops = [this](std::uint64_t id) {
    return links_.standings.of(id).has(membership::Reason::stopping);
  };
  const auto is_free = [&](const auto& member) {
    return !def.has_copy(member.first) && links_.standings.can(member.first, Ability::take_copies);
  };
  // These two checks spare most queues the cost of a plan.
  if (std::ranges::none_of(def.replicas, stops) || std::ranges::none_of(members, is_free))
    return std::nullopt;
  return change_before_stop(def, links_.plan(def), leader.value,
                            links_.bytes ? links_.bytes(def.uid) : 0);
}

std::size_t GroupMembers::copies_to_fill() const {
  const metadata::Catalogue& catalogue = links_.owner.catalogue();
  std::set<std::uint64_t> staying;
  for (const auto& [id, member] : catalogue.members())
    if (links_.standings.can(id, Ability::take_copies)) staying.insert(id);
  if (staying.empty()) return 0;
  std::optional<bool> may_stay_away;
  std::size_t count = 0;
  for (QueueUid uid = links_.next_copy(0); uid != 0; uid = links_.next_copy(uid)) {
    const auto* def = catalogue.find_queue(uid);
    const raft::Core* core = links_.replica.core(uid);
    if (def == nullptr || core == nullptr) continue;
    std::size_t ready = 0;
    bool is_filling = false;
    for (const std::uint64_t id : def->replicas) {
      if (!staying.contains(id)) continue;
      if (core->config().is_voter(raft::NodeId(id)))
        ++ready;
      else if (std::ranges::count(*def->joined, id) != 0)
        is_filling = true;
    }
    if (raft::is_majority(ready, def->replicas.size())) continue;
    if (!may_stay_away)
      may_stay_away = std::ranges::any_of(links_.plan(*def).places, [this](const CopyPlace& place) {
        return place.node == links_.self.value && place.may_stay_away;
      });
    if (def->replicas == std::vector{links_.self.value} && !*may_stay_away) continue;
    // The second of two replicas needs no vote while the first one stays.
    if (ready != 0 && has_one_vote(*def, catalogue)) continue;
    if ((is_filling || change_for_stop(*def, core->leader())) &&
        membership::survival(core->config(), links_.standings, Ability::vote_on_queues).survives())
      ++count;
  }
  return count;
}

/// Returns whether the queue has the replicas that it should have. If not, requests that one be
/// added, removed or replaced.
bool GroupMembers::has_its_copies(const metadata::QueueDef& def) {
  const CopyPlan plan = links_.plan(def);
  for (const CopyPlace& place : plan.places)
    if (place.away && (place.named || !place.zone.empty() || cannot_wait(def, plan)))
      passed_over_.insert(raft::NodeId(place.node));
  if (continue_move(def, plan)) return false;
  const auto change = next_change(def, plan, links_.self.value);
  if (!change) return is_spread_over_zones(def, plan);  // until the members or the policies change
  if (leave_to_planner(def.uid, plan, *change)) return true;
  // A leader that is about to hand over leaves removals to its successor, so that its own replica
  // does not become the only one.
  if (change->add == 0 && !links_.standings.can(links_.self, Ability::stay)) return true;
  if (change->lead != 0 && backlog_of(def.uid) != UnloggedBacklog::none) return false;
  if (!take_budget(def.uid)) return false;
  if (change->lead != 0) {
    (void)links_.replica.transfer(def.uid, raft::NodeId(change->lead));
    return false;
  }
  this->change(def, *change);
  return false;
}

/// If the replicas are not spread evenly, requests a move, unless too many of this node's queues
/// are being moved already.
bool GroupMembers::is_spread_over_zones(const metadata::QueueDef& def, const CopyPlan& plan) {
  constexpr std::size_t kMovesAtOnce = 4;  // each new replica costs its node time and disc space
  const auto move = zone_change(def, plan, links_.self.value);
  if (!move || leave_to_planner(def.uid, plan, *move)) return true;
  std::erase_if(moving_, [&](QueueUid uid) { return uid == def.uid || !unsettled_.contains(uid); });
  // More replicas move at once among thousands of queues, which would otherwise take hours.
  const std::size_t most = std::clamp<std::size_t>(unsettled_.size() / 200, kMovesAtOnce, 64);
  if (moving_.size() >= most || !take_budget(def.uid)) return false;
  moving_.insert(def.uid);
  change(def, *move);
  return false;
}

void GroupMembers::change(const metadata::QueueDef& def, const CopyChange& change) {
  std::vector<metadata::Command> commands;
  if (change.remove != 0)
    commands.emplace_back(ChangeReplica{def.uid, change.remove, ChangeReplica::What::remove});
  if (change.add != 0)
    commands.emplace_back(ChangeReplica{def.uid, change.add, ChangeReplica::What::add});
  // The catalogue refuses to remove the last replica.
  if (def.replicas.size() == 1) std::ranges::reverse(commands);
  asked_->insert(def.uid);
  if (change.add != 0 && links_.expect_replica) links_.expect_replica(def.uid);
  links_.owner.apply_all(std::move(commands), [asked = asked_, uid = def.uid](const Result<void>&) {
    asked->erase(uid);
  });
}

/// Several leaders could fill one disc together, so only the planner places a large replica.
bool GroupMembers::leave_to_planner(QueueUid uid, const CopyPlan& plan, const CopyChange& change) {
  const auto place = std::ranges::find(plan.places, change.add, &CopyPlace::node);
  if (place == plan.places.end() || !links_.bytes || links_.bytes(uid) <= place->unplanned_bytes)
    return false;
  awaiting_plan_.insert(uid);
  return true;
}

/// A group with one voter does not keep a leaving replica, and the catalogue deletes a queue with
/// its last listed replica. Such a queue therefore lists both until the new one is complete.
void GroupMembers::begin_move(const metadata::QueueDef& def, const CopyChange& move) {
  const bool adds_first = move.remove != 0 && links_.standings.can(move.remove, Ability::run) &&
                          (def.replicas.size() == 1 || has_one_vote(def, links_.owner.catalogue()));
  if (adds_first) added_first_[def.uid] = move;
  look_at(def.uid);
  change(def, adds_first ? CopyChange{.add = move.add} : move);
}

/// Returns whether a move of `added_first_` still decides about the queue's replicas.
bool GroupMembers::continue_move(const metadata::QueueDef& def, const CopyPlan& plan) {
  const auto found = added_first_.find(def.uid);
  if (found == added_first_.end()) return false;
  const CopyChange move = found->second;
  if (!def.has_copy(move.add) || !def.has_copy(move.remove)) {
    added_first_.erase(found);
    return false;
  }
  const auto lost = std::ranges::find_if(plan.places, [&def](const CopyPlace& place) {
    return place.lost && def.has_copy(place.node);
  });
  if (lost != plan.places.end()) {
    added_first_.erase(found);
    change(def, {.remove = lost->node});
    return true;
  }
  const raft::Core& core = *links_.replica.core(def.uid);
  const raft::NodeId added(move.add);
  // An only copy logs its transient messages behind the entry that adds the new one.
  const bool lacks_backlog =
      def.replicas.size() == 2 &&
      (backlog_of(def.uid) != UnloggedBacklog::none || !membership::caught_up(core, added));
  if (links_.standings.can(added, Ability::take_copies) && !core.config_pending() &&
      !lacks_history(core, added) && !lacks_backlog)
    change(def, {.remove = move.remove});
  return true;
}

bool GroupMembers::is_moving_from(const metadata::QueueDef& def, std::uint64_t node) const {
  if (!def.has_copy(node)) return def.still_has_copy(node);
  const auto move = added_first_.find(def.uid);
  return move != added_first_.end() && move->second.remove == node &&
         def.has_copy(move->second.add);
}

bool GroupMembers::reverse_move(const metadata::QueueDef& def, const CopyChange& move) {
  const raft::Core* core = links_.replica.core(def.uid);
  if (core == nullptr || awaits_catalogue(def.uid) || !is_moving_from(def, move.remove) ||
      !core->config().is_member(raft::NodeId(move.remove)) || !def.has_copy(move.add) ||
      !links_.standings.can(move.remove, Ability::run))
    return false;
  added_first_.erase(def.uid);
  look_at(def.uid);
  change(def, {.add = move.remove, .remove = move.add});
  return true;
}

bool GroupMembers::awaits_next_voter(QueueUid uid) const {
  // This is a fast path for queues with one replica. It can miss a policy that has just been set,
  // which must not cost a queue its transient messages.
  if (!unsettled_.contains(uid) && !awaits_plan(uid) && backlog_of(uid) == UnloggedBacklog::none)
    return false;
  const auto* def = links_.owner.catalogue().find_queue(uid);
  const raft::Core* core = links_.replica.core(uid);
  if (def == nullptr || core == nullptr || core->config().voters != std::vector{links_.self})
    return false;
  const auto is_there = [this](std::uint64_t id) {
    const raft::NodeId node(id);
    return node != links_.self && links_.standings.can(node, Ability::take_copies);
  };
  if (std::ranges::any_of(def->replicas, is_there)) return true;
  const auto change = next_change(*def, links_.plan(*def), links_.self.value);
  return change && change->add != 0 && is_there(change->add);
}

bool GroupMembers::set_aside(QueueUid uid, raft::NodeId member) {
  constexpr int kSteps = 60;  // about 3 s
  const raft::Core* core = links_.replica.core(uid);
  if (core == nullptr || !core->effective() || member == links_.self) return false;
  Aside& aside = aside_.try_emplace(uid, Aside{member, kSteps}).first->second;
  if (aside.member != member) return false;  // One copy of a queue is rebuilt at a time.
  aside.steps = kSteps;
  return !core->config().is_member(member) && !core->config_pending();
}

// ---- without a majority ---------------------------------------------------------

std::optional<Leaderless> GroupMembers::without_leader(QueueUid uid) const {
  const auto& catalogue = links_.owner.catalogue();
  const auto* def = catalogue.find_queue(uid);
  const raft::Core* core = links_.replica.core(uid);
  if (def == nullptr) return std::nullopt;
  if (core == nullptr)
    return std::ranges::count(def->leaving, links_.self.value) == 0
               ? std::nullopt
               : std::optional(Leaderless{.def = def});
  if (core->leader() != raft::kNoNode) return std::nullopt;
  // This replica may not have learned that the group continued without some members, whose replicas
  // no longer exist.
  auto rest = membership::rest_of_group(core->config(), [&](raft::NodeId node) {
    return node == links_.self ||
           (def->still_has_copy(node.value) && catalogue.find_member(node.value) != nullptr);
  });
  const bool is_sound = sound_copy(links_.replica, uid) != nullptr;
  return Leaderless{def, std::move(rest), core->log().end(), core->commit_index(),
                    is_sound ? std::optional(links_.messages(uid)) : std::nullopt};
}

QueueUid GroupMembers::next_to_look_at(const std::set<QueueUid>& known, QueueUid behind) const {
  const QueueUid copy = links_.next_copy(behind);
  const auto at = known.upper_bound(behind);
  return at == known.end() || (copy != 0 && copy < *at) ? copy : *at;
}

Result<void> GroupMembers::take_over(QueueUid uid, raft::LogEnd end) {
  const auto found = without_leader(uid);
  if (!found) return make_error(Errc::not_found, "the copy is missing, or its group has a leader");
  if (!found->rest.lost)
    return make_error(Errc::conflict, "a majority of the copies can come back");
  if (found->end != end)
    return make_error(Errc::conflict,
                      "the copy has changed since it was "
                      "chosen");
  auto done = links_.replica.take_over(uid);
  if (done) links_.taken_over(uid);
  return done;
}

}  // namespace warren::queue_logs
