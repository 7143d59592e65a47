#include "tests/simulation/queue_witness.h"

#include <algorithm>
#include <utility>

namespace warren::simulation {

void Queues::Witness::place(metadata::QueueDef& def) {
  if (def.replicas.size() <= 2) return;
  def.replicas.resize(2);
  def.copies = 2;
}

bool Queues::Witness::is_out(const Host& marked, const Host& by) const {
  return all_.catalogue_.find_member(marked.id.value)->out_for(by.id.value);
}

Queues::Host* Queues::Witness::partner(const Host& one, QueueUid uid) const {
  const auto* def = all_.catalogue_.find_queue(uid);
  if (def == nullptr || def->replicas.size() != 2 || !def->has_copy(one.id.value) ||
      moved_.contains(uid))
    return nullptr;
  return &host(def->replicas[def->replicas[0] == one.id.value ? 1 : 0] - 1);
}

std::string Queues::Witness::pending() const {
  for (const auto& [id, member] : all_.catalogue_.members())
    if (member.out()) return fmt::format("n{} is out of sync", id);
  return "";
}

// ---- safety -------------------------------------------------------------------------------------

void Queues::Witness::check_votes(const Host& decider) const {
  const auto is_alone = [](const Host& at, QueueUid uid) {
    const raft::Core* core = at.up() ? at.replica->core(uid) : nullptr;
    return core != nullptr && core->config().voters.size() == 1 && core->config().is_voter(at.id);
  };
  for (const QueueUid uid : decider.replica->groups()) {
    const Host* other = is_alone(decider, uid) ? partner(decider, uid) : nullptr;
    if (other == nullptr) continue;
    if (is_alone(*other, uid))
      throw Violation{"only-one-goes-on", fmt::format("both nodes go on alone with q{}", uid)};
    if (!is_out(*other, decider))
      throw Violation{"alone-only-by-record",
                      fmt::format("n{} has the only vote of q{}, though n{} is in sync",
                                  decider.id.value, uid, other->id.value)};
  }
}

void Queues::Witness::check_in_sync(const Host& returned, const Host& by) const {
  if (!by.up()) return;
  for (const QueueUid uid : by.replica->groups()) {
    const raft::Index committed = by.replica->core(uid)->commit_index();
    // The first entry of a group comes with its founding.
    if (partner(by, uid) == &returned && committed > 1 && !returned.disc.holds(uid, committed))
      throw Violation{"in-sync-has-all",
                      fmt::format("n{} is recorded as in sync, and lacks entry {} of q{}",
                                  returned.id.value, committed, uid)};
  }
}

void Queues::Witness::agreed(const metadata::Command& command) {
  if (const auto* change = std::get_if<metadata::ChangeReplica>(&command))
    moved_.insert(change->uid);
  const auto* mark = std::get_if<metadata::MarkMember>(&command);
  if (mark == nullptr) return;
  all_.world_.trace("n{} records n{} as {}", mark->by, mark->member,
                    mark->out ? "out of sync" : "in sync");
  if (mark->out) return;
  check_in_sync(host(mark->member - 1), host(mark->by - 1));
  // The proposer does not learn that its proposal was committed, and loses the other node.
  if (!all_.calm_ && all_.disturbances_ != 0 && prng_.chance(1, all_.size_ * all_.size_)) {
    ++all_.disturbances_;
    lose(Loss::isolation, {&host(mark->by - 1)}, 1'500'000);
  }
}

// ---- losses -------------------------------------------------------------------------------------

bool Queues::Witness::is_sound() const {
  const auto is_settled = [this](const auto& each) {
    return each->gone || (each->awake() && each->resting.empty() &&
                          all_.world_.now() - each->started_at > 1'000'000);
  };
  return !rough_ && all_.network_.distance_us == 0 && all_.world_.now() > whole_at_ + 1'000'000 &&
         std::ranges::all_of(all_.hosts_, is_settled) && pending().empty();
}

bool Queues::Witness::inject(const Fault& fault) {
  if (fault.kind != FaultKind::host_lost) {
    rough_ = true;
    return false;
  }
  const auto loss = static_cast<Loss>(fault.b % static_cast<std::uint64_t>(Loss::count));
  Hosts victims{&host(loss == Loss::witness ? all_.size_ : fault.a)};
  if (all_.size_ == 4 && loss < Loss::stop && prng_.chance(2, 3))
    victims.push_back(&host(fault.a + 2));  // its whole zone
  const Micros away = fault.ms * 1000;
  const bool sound = is_sound();
  lose(loss, victims, away);
  if (!sound) return true;
  sound_at_ = all_.disturbances_;
  const Micros within = loss == Loss::kill ? 1'000'000 : 2'000'000;  // WIT-3
  if (loss == Loss::witness) expect_no_change(away);
  if (loss >= Loss::stop || away <= within) return true;
  all_.world_.after(within, [this, victims, loss, before = all_.disturbances_] {
    if (before == all_.disturbances_ && !all_.calm_) check_failover(victims, loss >= Loss::link);
  });
  return true;
}

void Queues::Witness::lose(Loss loss, const Hosts& victims, Micros away) {
  World& world = all_.world_;
  whole_at_ = std::max(whole_at_, world.now() + away);
  if (loss >= Loss::isolation && loss <= Loss::one_way_link) return cut(loss, victims, away);
  for (Host* victim : victims) {
    if (loss == Loss::stop) {
      all_.stop_as_planned(*victim, away);
    } else if (loss == Loss::freeze) {
      all_.disturbed();
      victim->paused_until = world.now() + away;
      world.after(away, [this, victim] { all_.resume(*victim); });
    } else {
      victim->stop(loss == Loss::witness && prng_.chance(1, 2));
      world.after(away, [victim] { victim->start(); });
    }
  }
}

/// Only an isolation also cuts the victims off from the witness.
void Queues::Witness::cut(Loss loss, const Hosts& victims, Micros away) {
  Network& network = all_.network_;
  for (const Host* victim : victims)
    for (const auto& other : all_.hosts_) {
      if (std::ranges::count(victims, other.get()) != 0) continue;
      if (other->is_witness() && loss != Loss::isolation) continue;
      network.cut_one_way(victim->slot, other->slot);
      if (loss != Loss::one_way_link) network.cut_one_way(other->slot, victim->slot);
      all_.world_.after(away,
                        [&network, a = victim->slot, b = other->slot] { network.heal_pair(a, b); });
    }
}

void Queues::Witness::check_failover(const Hosts& victims, bool either) {
  for (const QueueUid uid : all_.all_groups())
    for (const Host* victim : victims) {
      const Host* survivor = partner(*victim, uid);
      // The passing queue may have been declared just now.
      if (survivor == nullptr || uid == all_.passing_) continue;
      if (either && is_out(*survivor, *victim)) survivor = victim;
      if (all_.leader_of(uid) != survivor ||
          survivor->replica->core(uid)->config().voters.size() != 1)
        throw Violation{"survivor-goes-on", fmt::format("n{} does not lead q{} alone in time",
                                                        survivor->id.value, uid)};
      ++all_.went_alone_;
    }
}

void Queues::Witness::expect_no_change(Micros during) {
  const auto term_of = [this](QueueUid uid) -> raft::Term {
    const Host* leader = all_.leader_of(uid);
    return leader == nullptr ? 0 : leader->replica->core(uid)->term();
  };
  all_.world_.after(during, [this, term_of, before = all_.disturbances_,
                             terms = std::pair(term_of(7), term_of(9))] {
    if (before != all_.disturbances_ || all_.calm_) return;
    if (terms != std::pair(term_of(7), term_of(9)) || !pending().empty())
      throw Violation{"witness-is-not-missed", "the loss of the witness disturbed the queues"};
  });
}

}  // namespace warren::simulation
