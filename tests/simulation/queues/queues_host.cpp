// One host: a machine of whole_nodes/, its clients, and what the checkers see of its node.
#include "tests/simulation/queues/queues.h"

#include "cluster/replica/health/health_monitor.h"
#include "node/app/data_repair.h"
#include "tests/simulation/keys/queue_keys.h"
#include "tests/simulation/queues/queue_digests.h"
#include "tests/simulation/queues/queue_freezes.h"
#include "tests/simulation/queues/queue_nodes.h"
#include "tests/simulation/queues/queue_sockets.h"
#include "tests/simulation/queues/queue_witness.h"
#include "tests/simulation/queues/queues_machine.h"

#include <algorithm>
#include <utility>

namespace warren::simulation {

void Queues::Nodes::on_pipe_frame(std::string& frame) {
  if (all_.freezes_) all_.freezes_->censor(frame);
}

Queues::Host::Host(Queues& all, whole_nodes::Machine& machine)
    : all(all), machine(machine), slot(machine.slot), disc(machine.disc), id(machine.id()) {}

bool Queues::Host::awake() const { return up() && all.world_.now() >= paused_until && !app->core().is_stopping(); }

bool Queues::Host::has_majority() const { return awake() && app->group().without_majority_ms() == 0; }

// ---- what happens to the machine ------------------------------------------------------------------------

void Queues::Host::start() {
  if (away || stopping) return;
  if (!machine.process) return machine.start();
  // A start fails if the other members cannot replace a damaged store just then.
  if (machine.process->serves() || machine.process->operations().busy()) return;
  machine.process->start_app([](const Result<void>&) {});
}

void Queues::Host::stop(bool silent) {
  ++kills;
  stopping = false;
  served.reset();
  is_silent_ = silent;
  machine.kill(silent);
  is_silent_ = false;
}

void Queues::Host::stop_in_order(std::function<void()> then) {
  stopping = true;
  app->want_turn();
  machine.process->stop_app([this, was = kills, then = std::move(then)] {
    // The process cannot end inside its own step.
    all.world_.after(0, [this, was, then = std::function(then)] {
      if (was != kills) return;
      stop(false);
      then();
    });
  });
}

void Queues::Host::pause(Micros length) {
  all.disturbed();
  paused_until = std::max(paused_until, all.world_.now() + length);
  machine.processor.stall(paused_until - all.world_.now());
  all.world_.at(paused_until, [this] { all.disturbed(); });
}

void Queues::Host::shift_wall_clock(Millis by) {
  wall_offset_ += by;
  if (app != nullptr) app->loop().shift_wall_clock(by);
}

void Queues::Host::lose_store() {
  stop(true);
  disc.wipe();
  damaged = true;
}

void Queues::Host::begin_anew() {
  stop(true);
  machine.lose_volume();
  may_rejoin = true;
  damaged = away = gone = false;
  start();
}

// ---- what the node reports ------------------------------------------------------------------------------

WatchedMachine::Watch Queues::Host::watch(QueueUid uid) {
  const auto truth = [this, uid] {
    const auto found = all.truths_.find(uid);
    return found == all.truths_.end() ? nullptr : found->second.get();
  };
  return {truth, [this] { return disc.rotten(); },
          [this, uid](std::string_view record) { return all.digests_ && all.digests_->drops(*this, uid, record); },
          [this, uid, truth](raft::Term term) {
            all.led_since_.try_emplace({uid, term}, all.world_.now());
            if (QueueTruth* known = truth()) known->led();
          },
          [this] { ++all.rests_; }};
}

server::Instruments Queues::Host::equip(broker::BrokerOptions& options) {
  if (slot % 2 == 0) options.share_cost_factor = 2'000;  // the sessions of these hosts wait for their fair shares
  const auto make_copy = [this](QueueUid uid, const broker::QueueOptions& queue, broker::MemoryBudget& budget, broker::CopyOwner& owner,
                                queue_logs::CopyChanges* changes) {
    return std::make_unique<WatchedMachine>(uid, queue, budget, std::make_unique<StepwiseOwner>(owner), changes, watch(uid));
  };
  const auto adjust = [&small = all.group_options_](replica::ReplicaOptions& replicas) {
    replicas.group.checkpoint_entries = small.checkpoint_entries;
    replicas.group.trailing_entries = small.trailing_entries;
    replicas.group.laggard_entries = small.laggard_entries;
    replicas.group.cache_bytes = small.cache_bytes;
    replicas.group.kept_bytes = small.kept_bytes;
  };
  return {make_copy, adjust};
}

void Queues::Host::on_assembled(whole_nodes::App& made) {
  ++life;
  app = &made;
  broker = &made.broker();
  groups = &made.queue_groups();
  replica = &made.group().replica();
  repair = &made.group().repair().copies();
  made.loop().shift_wall_clock(wall_offset_);
  if (all.damage_) disc.on_broken = std::bind_front(&server::NodeCore::on_store_failed, &made.core());
  if (machine.id() == id) return;
  if (!may_rejoin && !damaged)
    all.world_.throw_later({all.flips_ ? "damage-stays-small" : "no-silent-shrink", fmt::format("n{} has given its store up", id.value)});
  all.rebuilt_ += damaged ? 1 : 0;
  damaged = may_rejoin = false;
  id = machine.id();
}

void Queues::Host::come_up() {
  if (damaged) throw Violation{"damage-is-refused", fmt::format("n{} opened a damaged disc as if nothing was wrong", id.value)};
  all.world_.trace("n{} serves on h{}", id.value, slot);
  is_up_ = true;
  started_at = all.world_.now();
  if (!all.flips_ && !all.damage_) on_loop_.emplace(disc);  // A damaged copy is mended on the loop.
  all.connect(*this);
  app->want_turn();
}

void Queues::Host::after_turn() {
  unsigned streams = 0;
  for (const auto& other : all.hosts_) streams = 2 * streams + (machine.process->is_connected(other->id) ? 1 : 0);
  if (std::exchange(streams_, streams) != streams) all.disturbed();
  all.follow_catalogue(*this);
  if (!is_up_ && all.is_installed_ && machine.app() != nullptr) come_up();
  if (!is_up_) return;
  all.watch_expiry(*this);
  if (all.witness_) all.witness_->check_votes(*this);
  if (all.demoted_ && replica->health().is_demoted(id)) all.demoted_->insert(slot);
}

void Queues::Host::on_ports_closed() {
  all.disturbed();
  if (served) all.check_hand_over(*this);
  if (all.sockets_) all.sockets_->stopped(*this, false);
}

void Queues::Host::on_app_ends() {
  all.disturbed();
  ++life;
  is_up_ = false;
  on_loop_.reset();
  disc.on_broken = nullptr;
  if (all.sockets_) all.sockets_->stopped(*this, is_silent_);
  clients.clear();
  if (all.keys_) all.keys_->disconnect(*this);
  if (all.kinds_) all.kinds_->disconnect(slot);
  all.repaired_ += repair->counts().entries_repaired;
  app = nullptr;
  broker = nullptr;
  groups = nullptr;
  replica = nullptr;
  repair = nullptr;
}

/// The node stops itself; somebody starts it again.
void Queues::Host::on_store_failed(const Error& why) {
  all.world_.trace("n{} fails: {}", id.value, why.text);
  const bool corrupt = why.code == Errc::corruption;
  if (corrupt && (all.flips_ || (!damaged && !disc.rotten())))
    all.world_.throw_later({all.flips_ ? "damage-stays-small" : "no-silent-shrink", fmt::format("n{} stops: {}", id.value, why.text)});
  all.world_.after(1'000, [this, corrupt, was = kills] {
    if (was != kills) return;
    stop(false);
    if (!corrupt) return;
    lose_store();  // The shipped store notes the damage, and does not open again.
    start();
  });
}

}  // namespace warren::simulation
