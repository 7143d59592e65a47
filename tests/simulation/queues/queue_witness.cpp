#include "tests/simulation/queues/queue_witness.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "cluster/metadata/witness.h"
#include "cluster/replica/log_survey.h"

namespace warren::simulation {

namespace {

/// A zone that is isolated for a long time loses its links to the other zone within this time.
Micros isolation_stagger(std::size_t victims, Micros away) {
  return victims > 1 && away >= 3'000'000 ? 700'000 : 0;
}

std::optional<replica::LogSurvey> stored_log(Disc& disc, storage::GroupUid group) {
  const Disc::OnLoop checker(disc, false);
  const auto row = disc.get(storage::Keyspace::hard_state, replica::group_key(group));
  if (!row || !*row) return std::nullopt;
  const auto survey = replica::survey_log(disc, replica::decode_record(**row).value());
  return survey ? std::optional(*survey) : std::nullopt;
}

/// Whether the newest membership on the disc gives the group's only vote to `heir`.
bool stores_only_voter(Disc& disc, storage::GroupUid group, raft::NodeId heir) {
  const auto log = stored_log(disc, group);
  return log && !log->config.joint() && log->config.voters == std::vector{heir};
}

/// Whether a copy that is being rebuilt has promised this entry. It cannot go on without it.
bool has_promised(Disc& disc, storage::GroupUid group, raft::Index index) {
  const auto row = disc.get(storage::Keyspace::hard_state, replica::promise_key(group));
  const auto log = stored_log(disc, group);
  if (!row || !*row || !log) return false;
  const raft::LogEnd promised = replica::decode_promise(**row).value().end;
  return promised.index >= index && promised > log->end;
}

}  // namespace

void Queues::Witness::place(metadata::QueueDef& def) {
  if (def.replicas.size() <= 2) return;
  def.replicas.resize(2);
  def.copies = 2;
}

bool Queues::Witness::is_out(const Host& marked, const Host& by) const {
  const auto* listed = all_.catalogue_.find_member(marked.id.value);
  return listed == nullptr || listed->out_for(by.id.value);
}

Queues::Host* Queues::Witness::partner(const Host& one, QueueUid uid) const {
  const auto* def = all_.catalogue_.find_queue(uid);
  if (def == nullptr || def->replicas.size() != 2 || !def->has_copy(one.id.value) ||
      moved_.contains(uid))
    return nullptr;
  return all_.host_of(NodeId(def->replicas[def->replicas[0] == one.id.value ? 1 : 0]));
}

std::string Queues::Witness::pending() const {
  if (is_replacing_ || !metadata::has_witness(all_.catalogue_.members()))
    return "the witness has not joined again";
  for (const auto& [id, listed] : all_.catalogue_.members())
    if (listed.out()) return fmt::format("n{} is out of sync", id);
  return "";
}

// ---- safety -------------------------------------------------------------------------------------

void Queues::Witness::note_hand_overs(const Host& giver) {
  const bool knows_witness = metadata::has_witness(giver.broker->catalogue().members());
  for (const QueueUid uid : giver.replica->groups()) {
    const raft::Core& core = *giver.replica->core(uid);
    const raft::Index entered = core.config_at(core.log().last_index()).first;
    const bool is_inherited = core.config_pending() && core.log().term(entered) != core.term();
    if (core.config().is_voter(giver.id))
      unmarked_hand_overs_.erase({&giver, uid});
    else if ((!knows_witness || is_inherited) && core.role() == raft::Role::leader)
      unmarked_hand_overs_.insert({&giver, uid});
  }
}

bool Queues::Witness::has_handed_over(const Host& giver, QueueUid uid, const Host& heir) const {
  return unmarked_hand_overs_.contains({&giver, uid}) &&
         stores_only_voter(giver.disc, uid, heir.id);
}

void Queues::Witness::check_votes(const Host& decider) {
  note_hand_overs(decider);
  const auto is_alone = [](const Host& at, QueueUid uid) {
    const raft::Core* core = at.up() ? at.replica->core(uid) : nullptr;
    // A copy that is being refilled passes through old memberships, and cannot be elected
    // meanwhile.
    const bool is_refilled = core != nullptr && core->promised() > core->log().end() &&
                             core->role() == raft::Role::follower;
    return core != nullptr && !is_refilled && core->config().voters.size() == 1 &&
           core->config().is_voter(at.id);
  };
  for (const QueueUid uid : decider.replica->groups()) {
    const Host* other = is_alone(decider, uid) ? partner(decider, uid) : nullptr;
    if (other == nullptr) continue;
    if (is_alone(*other, uid))
      throw Violation{"only-one-goes-on", fmt::format("both nodes go on alone with q{}", uid)};
    if (metadata::has_witness(all_.catalogue_.members()) && !is_out(*other, decider) &&
        !has_handed_over(*other, uid, decider))
      throw Violation{"alone-only-by-record",
                      fmt::format("n{} has the only vote of q{}, though n{} is in sync",
                                  decider.id.value, uid, other->id.value)};
  }
}

void Queues::Witness::check_in_sync(const Host& returned, const Host& by) const {
  if (!by.up() || !metadata::has_witness(all_.catalogue_.members())) return;
  for (const QueueUid uid : by.replica->groups()) {
    const raft::Index committed = by.replica->core(uid)->commit_index();
    // The first entry of a group comes with its founding.
    if (partner(by, uid) == &returned && committed > 1 && !returned.disc.holds(uid, committed) &&
        !has_promised(returned.disc, uid, committed) && !has_handed_over(returned, uid, by))
      throw Violation{"in-sync-has-all",
                      fmt::format("n{} is recorded as in sync, and lacks entry {} of q{}",
                                  returned.id.value, committed, uid)};
  }
}

void Queues::Witness::restored(const Host& victim) {
  rough_ = true;
  for (const QueueUid uid : victim.replica->groups()) moved_.insert(uid);
}

void Queues::Witness::on_catalogue_changed(const metadata::Catalogue& before) {
  for (const QueueUid uid : all_.all_groups()) {
    const metadata::QueueDef *was = before.find_queue(uid), *def = all_.catalogue_.find_queue(uid);
    if (was != nullptr && def != nullptr && was->replicas != def->replicas) moved_.insert(uid);
  }
  for (const auto& marked : all_.hosts_) {
    const auto* was = before.find_member(marked->id.value);
    if (was == nullptr || !marked->is_listed()) continue;
    for (const auto& by : all_.hosts_)
      if (by->is_listed() && was->out_for(by->id.value) != is_out(*marked, *by))
        on_marked(*marked, *by);
  }
}

void Queues::Witness::on_marked(const Host& marked, Host& by) {
  const bool out = is_out(marked, by);
  all_.world_.trace("n{} records n{} as {}", by.id.value, marked.id.value,
                    out ? "out of sync" : "in sync");
  went_first_.erase({&by, &marked});
  if (out && by.up() && !(by.suspects(marked.id.value) && by.suspects(host(all_.size_).id.value)))
    went_first_.emplace(&by, &marked);
  if (out) return;
  check_in_sync(marked, by);
  // The proposer does not learn that its proposal was committed, and loses the other node.
  if (!all_.calm_ && all_.disturbances_ != 0 && prng_.chance(1, all_.size_ * all_.size_)) {
    ++all_.disturbances_;
    lose(Loss::isolation, {&by}, 1'500'000);
  }
}

// ---- losses -------------------------------------------------------------------------------------

bool Queues::Witness::is_sound() const {
  const auto is_settled = [this](const auto& each) {
    return each->gone ||
           (each->awake() && !each->stopping && all_.world_.now() - each->started_at > 1'000'000);
  };
  return !rough_ && all_.network_.distance_us == 0 && all_.world_.now() > whole_at_ + 1'000'000 &&
         std::ranges::all_of(all_.hosts_, is_settled) && pending().empty();
}

bool Queues::Witness::inject(const Fault& fault) {
  if (fault.kind != FaultKind::host_lost) {
    rough_ = true;
    if (fault.kind != FaultKind::disc_lost) return false;
    for (std::uint64_t slot = 0; slot < all_.size_; ++slot) replace_data_host(host(slot));
    if (fault.a == all_.size_ && !is_replacing_ && host(fault.a).up())
      replace_witness(fault.ms * 1000);
    return true;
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
  Micros within = loss == Loss::kill ? 1'000'000 : 2'000'000;
  if (loss == Loss::isolation) within += isolation_stagger(victims.size(), away);
  if (loss == Loss::witness) expect_no_change(away);
  // A host that does not hear the metadata's leader cannot learn of its own mark in that time.
  const bool hides_leader =
      loss == Loss::one_way_link &&
      std::ranges::count(victims, all_.leader_of(replica::kMetadataGroup)) != 0;
  if (loss >= Loss::stop || away <= within || hides_leader) return true;
  const auto check = [this, victims, loss, before = all_.disturbances_] {
    if (before == all_.disturbances_ && !all_.calm_) check_failover(victims, loss >= Loss::link);
  };
  const auto metadata_term = [this] {
    raft::Term term = 0;
    for (const auto& each : all_.hosts_)
      if (const raft::Core* core =
              each->up() ? each->replica->core(replica::kMetadataGroup) : nullptr)
        term = std::max(term, core->term());
    return term;
  };
  // Split votes for the metadata's leader may take that whole time.
  const Micros extension = away > 2 * within ? within : 0;
  all_.world_.after(within, [this, metadata_term, extension, check = std::function<void()>(check),
                             first_term = metadata_term()] {
    if (metadata_term() < first_term + 2) return check();
    if (extension != 0) all_.world_.after(extension, [check = check] { check(); });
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
      victim->pause(away);
    } else {
      victim->stop(loss == Loss::witness && prng_.chance(1, 2));
      world.after(away, [victim] { victim->start(); });
    }
  }
}

/// Only an isolation also cuts the victims off from the witness.
void Queues::Witness::cut(Loss loss, const Hosts& victims, Micros away) {
  Network& network = all_.network_;
  const Micros stagger = loss == Loss::isolation ? isolation_stagger(victims.size(), away) : 0;
  for (const Host* victim : victims)
    for (const auto& other : all_.hosts_) {
      if (std::ranges::count(victims, other.get()) != 0) continue;
      if (other->is_witness() && loss != Loss::isolation) continue;
      const auto cut_link = [this, loss, a = victim->slot, b = other->slot] {
        if (all_.calm_) return;
        all_.network_.cut_one_way(a, b);
        if (loss != Loss::one_way_link) all_.network_.cut_one_way(b, a);
      };
      if (stagger != 0 && !other->is_witness())
        all_.world_.after(prng_.between(1, stagger), cut_link);
      else
        cut_link();
      all_.world_.after(away,
                        [&network, a = victim->slot, b = other->slot] { network.heal_pair(a, b); });
    }
}

// ---- changes of members -------------------------------------------------------------------------

/// The witness keeps running until the metadata does not count it any more. A data host that stops
/// meanwhile may leave its own vote to the witness and the other host.
void Queues::Witness::replace_witness(Micros away) {
  Host& witness = host(all_.size_);
  const raft::Config* metadata = all_.settled_members(replica::kMetadataGroup);
  is_replacing_ = true;
  if (witness.is_listed() || metadata == nullptr || metadata->is_member(witness.id)) {
    if (witness.is_listed()) all_.forget(witness.machine.state_file.node_id);
    return all_.world_.after(200'000, [this, away] { replace_witness(away); });
  }
  witness.stop(true);
  witness.away = true;
  all_.world_.after(away, [this, &witness] {
    is_replacing_ = false;
    witness.begin_anew();
  });
}

/// A node without its store does not rejoin by itself while the other host is out of sync, and a
/// witness that joins puts both hosts out of sync.
void Queues::Witness::replace_data_host(Host& victim) {
  if (victim.machine.process || victim.damaged || is_replacing_ ||
      !metadata::has_witness(all_.catalogue_.members()))
    return;
  bool needed = false;
  for (const auto& [name, vhost] : all_.catalogue_.vhosts())
    vhost.each_queue([&](const metadata::QueueDef& def) {
      if (!def.still_has_copy(victim.id.value)) return;
      const Host* other = partner(victim, def.uid);
      needed = needed || other == nullptr || is_out(*other, victim) ||
               all_.leader_of(def.uid) != other ||
               other->replica->core(def.uid)->config_pending() ||
               other->replica->core(def.uid)->config().voters != std::vector{other->id};
    });
  if (needed) return;
  for (const QueueUid uid : all_.all_groups())
    if (partner(victim, uid) != nullptr) moved_.insert(uid);
  victim.lose_store();
  victim.start();
}

// ---- liveness -----------------------------------------------------------------------------------

void Queues::Witness::check_failover(const Hosts& victims, bool either) {
  for (const QueueUid uid : all_.all_groups())
    for (const Host* victim : victims) {
      const Host* survivor = partner(*victim, uid);
      // The passing queue may have been declared just now.
      if (survivor == nullptr || uid == all_.passing_) continue;
      if (!either && victims.size() > 1 && went_first_.contains({victim, survivor})) continue;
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
