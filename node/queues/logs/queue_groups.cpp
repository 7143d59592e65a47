#include "node/queues/logs/queue_groups.h"

#include <algorithm>
#include <utility>

#include "base/bound.h"
#include "cluster/membership/votes.h"
#include "cluster/replica/machine_replay.h"
#include "cluster/replica/pacer.h"
#include "node/queues/logs/confirm_discs.h"
#include "node/queues/logs/followed_stream.h"
#include "node/queues/logs/group_members.h"
#include "node/queues/logs/hand_overs.h"
#include "node/queues/logs/led_log.h"
#include "node/queues/logs/witness_failover.h"
#include "node/queues/queue/alteration/redefinition.h"

namespace warren::queue_logs {

namespace {
constexpr std::uint64_t kAtOnce = 16 << 20;  // the limit per turn, so that heartbeats get through
}  // namespace

QueueGroups::QueueGroups(Links links) : links_(std::move(links)) {}

QueueGroups::~QueueGroups() = default;

std::unique_ptr<replica::StateMachine> QueueGroups::make_machine(storage::GroupUid uid) {
  CopyOwner& owner = *this;
  if (links_.accounts) {
    options_.fingerprints = links_.accounts(MemoryUse::fingerprints);
    options_.stream_references = links_.accounts(MemoryUse::stream_references);
    options_.routes = links_.accounts(MemoryUse::delayed_messages);
  }
  auto machine = links_.make_copy ? links_.make_copy(uid, options_, budget_, owner, &changes_)
                                  : std::make_unique<CopyMachine>(uid, options_, budget_, owner, &changes_);
  copies_[uid].followed.reset();
  copies_[uid].machine = machine.get();
  if (const auto* def = owner_ ? owner_->catalogue().find_queue(uid) : nullptr)
    machine->declare(def->type);
  return machine;
}

void QueueGroups::on_leadership(metadata::QueueUid uid, const replica::Leadership& now) {
  copies_[uid].now = now;
  changed_.insert(uid);
  links_.turns.want();
}

/// The store has verified the record's bytes, so a record that does not fit is a fault of its queue.
void QueueGroups::on_unreadable(const Error& error) {
  if (error.code == Errc::corruption && broker::FaultBoundary::is_active())
    throw broker::QueueFault("a record of its log cannot be applied: " + error.text);
  links_.on_failure(error);
}

bool QueueGroups::is_sound(metadata::QueueUid uid) const {
  return !copies_.at(uid).machine->has_failed() && (replica_ == nullptr || !replica::MachineReplay::is_running(*replica_, uid));
}

/// start() reports the faults that precede it.
void QueueGroups::on_fault(metadata::QueueUid uid) {
  const auto found = copies_.find(uid);
  if (owner_ && found != copies_.end()) owner_->on_fault(uid, std::string(found->second.machine->fault()));
}

void QueueGroups::on_overruled(metadata::QueueUid uid) {
  if (const auto& log = copies_[uid].log) log->out_of_step = true;
  changed_.insert(uid);
  links_.turns.want();
}

void QueueGroups::start(replica::ReplicaNode& replica, std::unique_ptr<GroupsOwner> owner,
                        ConfirmOptions confirms) {
  replica_ = &replica;
  owner_ = std::move(owner);
  confirms.all_copies = links_.needs_all_copies;
  const auto copies = [this](const auto& def) { return links_.plan(def).copies; };
  const auto runs = [this](raft::NodeId node) { return links_.standings.can(node, membership::Ability::run); };
  const auto rests = [this](raft::NodeId node) { return !links_.standings.can(node, membership::Ability::stay); };
  const auto stops = [this](raft::NodeId node) { return links_.standings.of(node).has(membership::Reason::stopping); };
  confirms_ = std::make_unique<ConfirmDiscs>(
      ConfirmDiscs::Links{replica, *owner_, links_.clock, runs, stops, copies,
                          [this](metadata::QueueUid uid) { members_->hurry(uid); }},
      confirms);
  const auto proposed = [this](metadata::QueueUid uid) { return all_proposed(uid); };
  const auto skip = [this](metadata::QueueUid uid) {
    members_->look_at(uid);  // A vote that WitnessFailover has taken away must be given back.
    if (const auto found = copies_.find(uid); found != copies_.end() && found->second.log)
      found->second.log->skip();
  };
  const auto expect_replica = [this](metadata::QueueUid uid) {
    if (const auto found = copies_.find(uid); found != copies_.end() && found->second.log)
      found->second.log->look_at_members();
  };
  const auto next_copy = [this](metadata::QueueUid behind) {
    const auto next = copies_.upper_bound(behind);
    return next == copies_.end() ? 0 : next->first;
  };
  witness_ = std::make_unique<WitnessFailover>(
      WitnessFailover::Links{replica, *owner_, links_.clock, links_.log, links_.self,
                             links_.incarnation, confirms.failed_disc_ms, runs,
                             rests, proposed, skip, next_copy, copies, links_.turns.want});
  const auto permits = [this](metadata::QueueUid uid, const raft::Config& from, const raft::Config& to) {
    if (!to.is_voter(links_.self) && hand_overs_->awaits_dead_letters(uid)) return false;
    return witness_->permits(uid, from, to);
  };
  members_ = std::make_unique<GroupMembers>(GroupMembers::Links{
      replica, *owner_, links_.self, links_.standings, links_.plan, proposed, skip,
      [this](metadata::QueueUid uid) {
        const auto found = copies_.find(uid);
        return found == copies_.end() ? 0 : found->second.machine->messages();
      },
      [this](metadata::QueueUid uid) {
        const auto* def = owner_->catalogue().find_queue(uid);
        if (def == nullptr || def->type == metadata::QueueType::stream) return;
        CopyMachine& machine = *copies_.at(uid).machine;
        broker::Position& disputed = disputed_[uid] = 1;  // A failed copy cannot vouch for any position.
        machine.guard([&] { disputed = machine.queue().next_position(); });
      },
      next_copy, permits,
      [this](metadata::QueueUid uid) { return size_of_copy(uid).stored; }, expect_replica,
      make_backlog_scheduler()});
  // Drops the replicas of queues that were deleted while this node was away.
  for (const auto& [uid, promise] : replica.left())
    if (uid != replica::kMetadataGroup && owner_->catalogue().find_queue(uid) == nullptr)
      dropped_.insert(uid);
  for (const auto& [uid, copy] : copies_)
    if (const auto* def = owner_->catalogue().find_queue(uid);
        def == nullptr || !def->still_has_copy(links_.self.value))
      dropped_.insert(uid);
  hand_overs_ = std::make_unique<HandOvers>(HandOvers::Links{replica, *members_, std::bind_front(&QueueGroups::served, this), proposed,
                                                             std::bind_front(&QueueGroups::on_overruled, this)});
  for (const auto& [uid, copy] : copies_)
    if (copy.machine->has_failed()) on_fault(uid);
  replica.pacer().allow_elections();
}

std::shared_ptr<broker::ServedQueue> QueueGroups::served(metadata::QueueUid uid) const {
  const auto found = copies_.find(uid);
  return found != copies_.end() && found->second.log ? found->second.log->queue.lock() : nullptr;
}

std::shared_ptr<BacklogScheduler> QueueGroups::make_backlog_scheduler() {
  const auto obstacle = [this] {
    using enum BacklogScheduler::Obstacle;
    return owner_->has_disc_alarm(links_.self.value) ? disc_alarm : none;
  };
  return std::make_shared<BacklogScheduler>(BacklogScheduler::Links{
      links_.log, std::bind_front(&QueueGroups::served, this),
      [this](metadata::QueueUid uid) {
        return copies_.at(uid).log->has_other_members() || broker::Redefinition::logs_everything(*served(uid));
      },
      [this] { return links_.standings.of(links_.self).has(membership::Reason::stopping); },
      obstacle, [this](metadata::QueueUid uid) { members_->look_at(uid); }, links_.turns.want});
}

// ---- what the broker asks for ------------------------------------------------------------------

void QueueGroups::keep_copy(const metadata::QueueDef& def) {
  dropped_.erase(def.uid);
  confirms_->look_at(def.uid);
  if (const auto copy = copies_.find(def.uid); copy != copies_.end()) {
    copy->second.machine->declare(def.type);
    if (!copy->second.now.effective) return;
    members_->look_at(def.uid);
    members_->backlogs().look_at(def.uid);
    hand_overs_->look_at(def.uid);
    changed_.insert(def.uid);
  } else if (def.has_copy(links_.self.value)) {  // a leaving replica need not be created first
    wanted_.insert(def.uid);
  }
  links_.turns.want();
}

void QueueGroups::drop_copy(metadata::QueueUid uid) {
  wanted_.erase(uid);
  dropped_.insert(uid);
  links_.turns.want();
}

void QueueGroups::hurry(metadata::QueueUid uid) {
  if (replica_ != nullptr) replica_->pacer().hurry(uid);
}

std::optional<broker::QueueStores::LedLog> QueueGroups::lead_log(metadata::QueueUid uid,
                                                                 std::uint64_t term) {
  const auto found = copies_.find(uid);
  const raft::Core* core = replica_->core(uid);
  if (found == copies_.end() || core == nullptr || !core->effective() || core->term() != term || !is_sound(uid))
    return std::nullopt;
  const raft::Index last = core->log().last_index();
  found->second.log = std::make_unique<Log>(*this, uid, term, last);
  confirms_->lead(uid);
  const bool is_inherited = std::ranges::any_of(core->config().members(), [core](raft::NodeId node) {
    const raft::Progress* progress = core->progress(node);
    return progress != nullptr && progress->is_predecessor();
  });
  const auto* def = owner_->catalogue().find_queue(uid);
  if (def != nullptr && def->type == metadata::QueueType::stream)
    return broker::QueueStores::LedLog{.log = found->second.log.get(), .ledger = nullptr,
                                       .stream = found->second.machine->stream(), .is_inherited = is_inherited};
  broker::QueueStores::LedLog led{found->second.log.get(),
                                  found->second.machine->queue().lead(term, last)};
  led.is_inherited = is_inherited;
  if (const auto disputed = disputed_.extract(uid)) led.disputed = disputed.mapped();
  return led;
}

void QueueGroups::attach(metadata::QueueUid uid,
                         const std::shared_ptr<broker::ServedQueue>& queue) {
  connect_if_stream(uid, queue);
  copies_.at(uid).log->queue = queue;
}

// ---- turns -------------------------------------------------------------------------------------

void QueueGroups::end_copy(metadata::QueueUid uid) {
  on_applied(uid);
  constexpr std::uint64_t kFew = 1'000;
  owner_->deposed(uid);  // a queue that still exists uses the log
  confirms_->end(uid);
  if (const auto copy = copies_.extract(uid); !copy.empty()) {
    if (copy.mapped().log) copy.mapped().log->all_copies.end();
    if (copy.mapped().machine->messages() > kFew) unneeded_.ledgers.push_back(copy.mapped().machine->ledger());
  }
  changed_.erase(uid);
  disputed_.erase(uid);
  changes_.uncompared.erase(uid);
  members_->forget(uid);
  busy_.erase(uid);
  owner_->catalogue().find_queue(uid) == nullptr ? replica_->remove(uid) : replica_->leave(uid);
}

void QueueGroups::begin_copy(metadata::QueueUid uid) {
  const auto* def = owner_->catalogue().find_queue(uid);
  if (def == nullptr || copies_.contains(uid)) return;
  std::vector<raft::NodeId> members;
  for (const std::uint64_t id : def->founders.empty() ? def->replicas : *def->founders)
    members.push_back(raft::NodeId(id));
  // A founder that has given up its replica rejoins like any later member.
  const auto begun =
      std::ranges::count(*def->joined, links_.self.value) != 0 || replica_->left().contains(uid)
          ? replica_->join(uid, make_machine(uid))
          : replica_->found(uid, raft::make_config(std::move(members)), make_machine(uid));
  if (begun && def->home == links_.self.value && def->founders.empty()) replica_->nominate(uid);
  if (begun) return;
  copies_.erase(uid);
  links_.log.error(LogArea::queue, "no copy of queue '{}' in vhost '{}' here: {}", def->name,
                   def->vhost, begun.error().text);
}

void QueueGroups::before_turn() {
  static constexpr Bound<int> kCopiesPerTurn{"created copies", 128, 1};
  if (replica_ == nullptr) return;
  if (!unneeded_.bodies.empty()) cool_down();
  if (!unneeded_.ledgers.empty()) forget_left();
  // A copy that is renewed ends before it begins.
  for (int n = 0; n < kCopiesPerTurn && !(dropped_.empty() && wanted_.empty()); ++n)
    dropped_.empty() ? begin_copy(wanted_.extract(wanted_.begin()).value())
                     : end_copy(dropped_.extract(dropped_.begin()).value());
  if (!dropped_.empty() || !wanted_.empty()) links_.turns.want();
  members_->backlogs().turn(bytes_in_flight_);
  members_->continue_step();
  witness_->turn();
  hand_overs_->go_on();
  const bool is_contested = owner_ != nullptr && owner_->is_contested();
  replica_->pacer().set_catch_ups_yield(is_contested);
  ReadScheduler reads(*replica_, links_.turns, is_contested, [this](metadata::QueueUid uid) {
    busy_.insert(uid);
    links_.turns.want();
  });
  for (const auto uid : std::exchange(busy_, {})) {
    const auto found = copies_.find(uid);
    if (found != copies_.end() && found->second.followed) found->second.followed->add_reads(reads);
    if (found == copies_.end() || !found->second.log) continue;
    Log& log = *found->second.log;
    propose(uid, log);
    if (!log.reads.wanted.empty()) reads.add({uid, &log.reads, log.queue});
  }
  for (const auto uid : reads.run()) busy_.insert(uid);
}

/// Frees the cached bodies of one long backlog, or of several short ones, in each turn.
void QueueGroups::cool_down() {
  constexpr int kQueues = 64;
  for (int i = 0; i < kQueues && !unneeded_.bodies.empty(); ++i) {
    const auto found = copies_.find(*unneeded_.bodies.begin());
    if (found != copies_.end() && found->second.machine->cool_down()) break;
    unneeded_.bodies.erase(unneeded_.bodies.begin());
  }
  if (!unneeded_.bodies.empty()) links_.turns.want();
}

/// Frees the ledger of a removed queue over many turns, because its backlog may be long.
void QueueGroups::forget_left() {
  const auto at = std::find_if(unneeded_.ledgers.begin(), unneeded_.ledgers.end(),
                               [](const auto& ledger) { return ledger.use_count() == 1; });
  if (at == unneeded_.ledgers.end()) return;  // tick() looks again
  WorkLine& work = owner_->work();
  work.add([&work, ledger = *at] { return ledger->forget_some(work.budget()); });
  unneeded_.ledgers.erase(at);
}

/// Whether a second replica is expected, which must receive the messages published in the meantime.
bool QueueGroups::more_to_come(metadata::QueueUid uid) const {
  const auto* def = owner_->catalogue().find_queue(uid);
  if (def == nullptr) return false;
  const auto has_room = [this](const auto& member) {
    return member.first != links_.self.value && member.second.holds_copies();
  };
  return def->replicas.size() > 1 || members_->awaits_catalogue(uid) ||
         (def->copies > 1 && std::ranges::any_of(owner_->catalogue().members(), has_room));
}

void QueueGroups::propose(metadata::QueueUid uid, Log& log) {
  if (log.pending.empty() || log.is_sealed) return;
  const raft::Core* core = replica_->core(uid);
  // A leadership change follows.
  if (core == nullptr || !core->effective() || core->term() != log.term) return;
  if (core->transferee() != raft::kNoNode) return busy_.insert(uid), void();
  if (core->log().last_index() + log.pending.size() != log.last()) {
    // Another entry was appended, so the reserved indexes are wrong and the queue is recreated.
    log.out_of_step = true;
    changed_.insert(uid);
    return;
  }
  std::uint64_t bytes = log.pending_bytes;
  std::size_t count = log.pending.size();
  if (bytes > kAtOnce)
    for (bytes = count = 0; count < log.pending.size() && bytes <= kAtOnce; ++count)
      bytes += log.pending[count].size();
  const auto end = log.pending.begin() + static_cast<std::ptrdiff_t>(count);
  auto refused = std::make_shared<std::optional<Error>>();
  replica_->propose(uid, log.term, {log.pending.begin(), end},
                    [this, uid, number = log.number, bytes, refused,
                     alive = std::weak_ptr<char>(alive_)](const Result<raft::Index>& result) {
                      if (!result) *refused = result.error();
                      if (alive.expired()) return;
                      const auto found = copies_.find(uid);
                      if (!result || found == copies_.end() || !found->second.log ||
                          found->second.log->number != number)
                        return;
                      Log& log = *found->second.log;
                      log.settled(bytes);
                      if (log.durable == 0) durable_.push_back(uid);
                      log.durable = std::max(log.durable, *result);
                      links_.turns.want();
                    });
  if (*refused) {  // too much is uncommitted; the next tick retries
    busy_.insert(uid);
    return;
  }
  log.pending.erase(log.pending.begin(), end);
  log.pending_bytes -= bytes;
  log.proposed_bytes += bytes;
  log.reads.appended_bytes += bytes;
  if (log.pending.empty()) return lazy_.erase(uid), void();
  busy_.insert(uid);
  links_.turns.want();
}

void QueueGroups::after_turn() {
  if (owner_ == nullptr) return;
  for (const auto uid : std::exchange(durable_, {})) tell_durable(uid);
  for (const auto uid : std::exchange(awaited_, {})) tell_all_copies(uid);
  confirms_->answer();
  for (const auto uid : std::exchange(changed_, {})) follow_leadership(uid);
  constexpr std::size_t kFewUnsure = 32;  // More of them wait for the next tick.
  if (!unsure_.empty() && unsure_.size() <= kFewUnsure) check_unsure();
}

void QueueGroups::tell_durable(metadata::QueueUid uid) {
  const auto found = copies_.find(uid);
  if (found == copies_.end() || !found->second.log) return;
  Log& log = *found->second.log;
  const broker::LogIndex durable = std::exchange(log.durable, 0);
  if (const auto queue = log.queue.lock(); queue && durable != 0) queue->on_durable(durable);
}

std::uint64_t QueueGroups::bytes_for_all_copies(metadata::QueueUid uid) const {
  const auto found = copies_.find(uid);
  return found == copies_.end() || !found->second.log ? 0 : found->second.log->all_copies.bytes();
}

std::uint64_t QueueGroups::written_bytes(metadata::QueueUid uid) const {
  const auto found = copies_.find(uid);
  return found == copies_.end() || !found->second.log ? 0 : found->second.log->proposed_bytes;
}

void QueueGroups::tell_all_copies(metadata::QueueUid uid) {
  const auto found = copies_.find(uid);
  const raft::Core* core = replica_->core(uid);
  const auto* def = owner_->catalogue().find_queue(uid);
  if (found == copies_.end() || !found->second.log || core == nullptr || def == nullptr) return;
  AllCopies& waiting = found->second.log->all_copies;
  broker::LogIndex everywhere = core->durable_index();
  const auto wait_for = [&](raft::NodeId node) {
    if (node == links_.self) return;
    const raft::Progress* progress = core->progress(node);
    everywhere = std::min(everywhere, progress == nullptr ? 0 : progress->match());
  };
  for (const raft::NodeId member : core->config().members()) wait_for(member);
  for (const std::uint64_t copy : def->replicas)
    wait_for(raft::NodeId(copy));  // includes future members
  waiting.reached(everywhere, found->second.log->needs_all_copies());
  if (!waiting.empty()) awaited_.insert(uid);
}

void QueueGroups::follow_leadership(metadata::QueueUid uid) {
  const auto found = copies_.find(uid);
  if (found == copies_.end()) return;
  const replica::Leadership& now = found->second.now;
  Log* const log = found->second.log.get();
  if (log != nullptr && (!now.effective || now.term != log->term || log->out_of_step)) {
    const bool leads_on = now.effective && now.term == log->term;
    owner_->deposed(uid);
    std::exchange(found->second.log, nullptr)->all_copies.end();
    confirms_->end(uid);
    unneeded_.bodies.insert(uid);
    links_.turns.want();
    // The group still has records in flight that the new queue object must see, or it would accept
    // their messages twice. The other nodes must also report what their clients hold. A new term
    // ensures both.
    if (leads_on) return replica_->nominate(uid);
  } else if (!now.effective) {
    owner_->deposed(uid);  // it may still have been collecting the others' reports
  }
  if (now.effective && !found->second.machine->is_held_back()) {
    members_->look_at(uid);
    owner_->won(uid, now.term);
  }
}

void QueueGroups::members_changed() {
  if (members_ != nullptr) members_->look_at_all();
}

Result<void> QueueGroups::hand_over(metadata::QueueUid uid, raft::NodeId to) { return hand_overs_->begin(uid, to); }

void QueueGroups::flush() {
  busy_.merge(std::exchange(lazy_, {}));
  before_turn();
}

void QueueGroups::flush_before_stop() {
  for (const auto& [uid, copy] : copies_)
    if (copy.log) copy.log->close_delivery_window();
  flush();
}

Millis QueueGroups::syncs_ms(int count) const {
  constexpr Millis kSlowest = 2'000;  // caps the wait for a stalled disc
  if (replica_ == nullptr) return 0;
  return count * (std::min(replica_->peers().slowest_disc_ms(), kSlowest) +
                  replica_->pacer().queueing_ms() / 2);
}

bool QueueGroups::hand_leaders_over(const std::function<bool(raft::NodeId)>& may_lead, bool insists) {
  if (replica_ == nullptr) return false;
  flush();  // so that the next leaders have the pending records
  const auto must_wait = [this](const auto& copy) { return hand_overs_->logs_backlog_for_voters(copy.first); };
  // The callers repeat their order.
  if (members_->backlogs().is_logging() && std::ranges::any_of(copies_, must_wait)) return true;
  return replica_->drain_leaderships(may_lead, insists);
}

void QueueGroups::flush_lazy() {
  if (lazy_.empty()) return;
  busy_.merge(std::exchange(lazy_, {}));
  links_.turns.want();
}

void QueueGroups::tick() {
  if (replica_ == nullptr) return;
  if (!unneeded_.ledgers.empty() || confirms_->waits()) links_.turns.want();
  confirms_->tick();
  witness_->tick();
  members_->backlogs().tick();
  members_->step();
  check_unsure();
}

void QueueGroups::check_unsure() {
  for (const auto uid : std::exchange(unsure_, {})) {
    const auto found = copies_.find(uid);
    if (found == copies_.end() || !found->second.log) continue;
    if (!found->second.log->surely_leads()) continue;  // the log registers for another check
    if (const auto queue = found->second.log->queue.lock()) queue->on_durable(0);
    links_.turns.want();
  }
}

std::vector<QueueGroups::OnlyCopy> QueueGroups::only_here() const {
  std::vector<OnlyCopy> out;
  if (replica_ == nullptr) return out;
  for (const auto& [uid, copy] : copies_) {
    const auto* def = owner_->catalogue().find_queue(uid);
    if (def == nullptr || def->replicas != std::vector{links_.self.value}) continue;
    const raft::Core* core = replica_->core(uid);
    const bool known =
        core != nullptr && core->effective() && core->applied_index() == core->log().last_index() && is_sound(uid);
    out.push_back({def, known ? std::optional(copy.machine->messages() > 0) : std::nullopt});
  }
  return out;
}

void QueueGroups::reconcile() {
  if (replica_ == nullptr) return;
  busy_.merge(std::exchange(lazy_, {}));
  if (!busy_.empty()) links_.turns.want();
  if (member_watch_.update(*owner_, links_.standings, links_.self)) members_changed();
  members_->step();
}

/// Lazy records, for which no client waits, must not hold up a membership change either.
bool QueueGroups::all_proposed(metadata::QueueUid uid) {
  const auto found = copies_.find(uid);
  if (found == copies_.end()) return false;
  Log* const log = found->second.log.get();
  if (log != nullptr) propose(uid, *log);
  return log == nullptr || log->pending.empty();
}

std::size_t QueueGroups::votes_to_give() const {
  if (replica_ == nullptr) return 0;
  const membership::Look look = membership::look_at(links_.standings, membership::GroupKind::queue);
  return static_cast<std::size_t>(std::ranges::count_if(copies_, [&](const auto& copy) {
    const raft::Core* core = replica_->core(copy.first);
    return core != nullptr && (membership::has_to_give(core->config(), core->config_pending(), links_.self, look) ||
                               members_->awaits_next_voter(copy.first) || hand_overs_->logs_backlog_for_voters(copy.first));
  }));
}

}  // namespace warren::queue_logs
