// One host: its process as a real node puts it together, and the catalogue's list that all hosts hear of.
#include "cluster/replica/health/health_monitor.h"
#include "cluster/membership/member_table.h"
#include "tests/simulation/queues/queues.h"

#include "cluster/metadata/zones.h"
#include "tests/simulation/queues/queue_digests.h"
#include "tests/simulation/queues/queue_flips.h"
#include "tests/simulation/queues/queue_freezes.h"
#include "tests/simulation/keys/queue_keys.h"
#include "tests/simulation/queues/queue_proposals.h"
#include "tests/simulation/queues/queue_restores.h"
#include "tests/simulation/queues/queue_sockets.h"
#include "tests/simulation/queues/queue_witness.h"
#include "tests/simulation/queues/queues_machine.h"
#include "tests/simulation/turn/turn_bound.h"

#include <algorithm>
#include <utility>

namespace warren::simulation {

namespace {

constexpr std::uint64_t kCluster = 42;
constexpr Micros kGivenUp = -1;
constexpr Micros kPatience = 3'000'000;  ///< with a node whose streams are down
constexpr Micros kReplaceAfter = 4'000'000;  ///< its copies, elsewhere

}  // namespace

/// Frames between the replicas, over the network that loses and repeats.
class Queues::Frames final : public replica::Transport {
 public:
  explicit Frames(Host& host) : host_(host) {}
  void send(NodeId to, std::string frame) override {
    auto packet = std::make_shared<Packet>();
    packet->bytes = std::move(frame);
    packet->sender = host_.id;
    host_.all.network_.send(host_.slot, slot_of(to), packet);
  }
  std::size_t unsent_bytes(NodeId) const override { return 0; }

 private:
  Host& host_;
};

/// Frames between the brokers, over streams.
class Queues::Pipes final : public replica::Transport {
 public:
  explicit Pipes(Host& host) : host_(host) {}
  void send(NodeId to, std::string frame) override {
    if (host_.all.freezes_) host_.all.freezes_->censor(frame);
    host_.all.lanes_->send(host_.slot, slot_of(to), std::move(frame));
  }
  std::size_t unsent_bytes(NodeId) const override { return 0; }

 private:
  Host& host_;
};

class Queues::WatchedGroups final : public queue_logs::QueueGroups {
 public:
  WatchedGroups(Links links, Host& host) : QueueGroups(std::move(links)), host_(host), all_(host.all) {}
  std::unique_ptr<replica::StateMachine> make_machine(storage::GroupUid uid) override {
    const auto truth = all_.truths_.find(uid);
    WatchedMachine::Damage damage{
        [&host = host_] { return host.all.flips_ && host.disc.rotten(); },
        [&host = host_, uid](std::string_view record) { return host.all.digests_ && host.all.digests_->drops(host, uid, record); }};
    return std::make_unique<WatchedMachine>(QueueGroups::make_machine(uid), uid,
                                            truth == all_.truths_.end() ? nullptr : truth->second, host_.logger, all_.rests_, std::move(damage));
  }

 private:
  /// The copies apply even short records in several steps.
  TurnBudget* turn_budget() override {
    tiny_budget_.grant(1);
    return &tiny_budget_;
  }

  Host& host_;
  Queues& all_;
  TurnBudget tiny_budget_;
};

Queues::Host::Host(Queues& all, int slot, StoreKind store)
    : all(all), slot(slot), id(static_cast<std::uint64_t>(slot + 1)), disc(all.world_, store), clock(all.world_), logger(all.world_, id) {}

void Queues::Host::random(std::span<char> into) {
  for (char& c : into) c = static_cast<char>(all.world_.prng.next());
}

bool Queues::Host::awake() const { return up() && all.world_.now() >= paused_until; }

// ---- the process ----------------------------------------------------------------------------------------

void Queues::Host::start() {
  if (up() || away) return;
  if (auto opened = open(); !opened) return all.refused(*this, opened.error());
  if (damaged) throw Violation{"damage-is-refused", fmt::format("n{} opened a damaged disc as if nothing was wrong", id.value)};
  tick();
  all.connect(*this);
  after_step();
}

/// Errors: what the node says that refuses to start.
Result<void> Queues::Host::open() {
  if (auto opened = disc.open(); !opened) return opened;
  ++life;
  ++incarnation;
  backlog.clear();
  paused_until = 0;
  turn_due = true;
  absent_since.clear();
  silent_since.clear();
  resting.clear();
  started_at = all.world_.now();
  all.world_.trace("n{} starts", id.value);
  frames = std::make_unique<Frames>(*this);
  pipes = std::make_unique<Pipes>(*this);
  auto post = [this, was = life](std::function<void()> what) {
    all.world_.after(5, [this, was, what = std::move(what)] {
      if (was == life) all.on(*this, what);
    });
  };
  const queue_logs::Turns turns{[this] { turn_due = true; }, post};
  const auto on_failure = [this](const Error& why) { failed(why); };
  const membership::Standings standings([this](NodeId node) {
    return membership::observed_standing(*replica, id, node)
        .set(membership::Reason::down, suspects(node.value))
        .set(membership::Reason::stopping, all.hands_over_ && resting.contains(node))
        .set(membership::Reason::long_absent, all.damage_ && suspects(node.value) && silence(node) > kReplaceAfter);
  });
  queue_logs::QueueGroups::Links links{clock, logger, turns, id, on_failure, standings,
                                       [this](const metadata::QueueDef& def) { return copy_plan(def); }};
  links.incarnation = incarnation;
  if (all.damage_) disc.on_broken = on_failure;
  broker::BrokerOptions options;
  options.self = id.value;
  options.node_name = name();
  if (all.keys_) options.queue.consumer_grace_ms = all.keys_->grace_ms();
  if (slot % 2 == 0) options.share_cost_factor = 2'000;  // the sessions of these hosts wait for their fair shares
  stack.assemble({*this, disc, disc, turns, on_failure}, std::make_unique<WatchedGroups>(std::move(links), *this), options);
  broker = &stack.broker();
  groups = &stack.groups();
  if (all.protocol_) all.protocol_->install(*broker, [this] { return all.proposals_->leads(*this); });
  broker->pipes().start(incarnation, *pipes);
  replica::ReplicaOptions replicas;
  replicas.shares_bodies = [] { return true; };
  replicas.self = id;
  replicas.cluster = kCluster;
  replicas.incarnation = incarnation;
  replicas.seed = all.world_.prng.next();
  replicas.raft = all.raft_;
  replicas.group = all.group_options_;
  replicas.owns_floors = false;
  replicas.health = {[this] { return all.demoted_.has_value(); }, 2'000};
  replica = std::make_unique<replica::ReplicaNode>(replicas, disc, disc, *frames, clock, logger, post,
                                                   turns.want, on_failure);
  if (all.flips_) repair = Flips::make_repair(*this);
  if (auto guarded = all.restores_ ? all.restores_->add_guard(*this) : Result<void>(); !guarded) return guarded;
  if (auto loaded = replica->load([this](storage::GroupUid uid) { return groups->make_machine(uid); }); !loaded) return loaded;
  // A node serves only when it knows all that the others do.
  for (heard = 0; heard < all.list_.size(); ++heard)
    for (const auto& command : all.list_[heard]->commands)
      if (!broker->commit(command, false)) break;
  auto brought_up = bring_up();
  disc.begin_serving(post);
  return brought_up;
}

/// As QueuePlacement::copy_plan; where no node is lost for good, without those that are away.
queue_logs::CopyPlan Queues::Host::copy_plan(const metadata::QueueDef& def) {
  queue_logs::CopyPlan plan{def.copies, {}};
  const auto& copies = broker->catalogue().queue_shares().copies();
  for (const auto& [member, listed] : broker->catalogue().members()) {
    if (!listed.holds_copies()) continue;
    const bool away = (member != id.value && suspects(member)) || resting.contains(NodeId(member));
    if (all.damage_ || all.hands_over_) {
      const auto found = copies.find(member);
      plan.places.push_back({member, found == copies.end() ? 0 : found->second, away, silence(NodeId(member)) > kReplaceAfter});
      plan.places.back().zone = metadata::zone_of(listed);
    } else if (def.has_copy(member) || !away) {
      plan.places.push_back({member});
    }
  }
  return plan;
}

Micros Queues::Host::silence(NodeId node) const {
  if (!all.damage_ || node == id) return 0;
  const auto found = silent_since.find(node);
  const Micros since = found == silent_since.end() ? started_at : found->second;
  return since == 0 ? 0 : all.world_.now() - since;
}

Result<void> Queues::Host::bring_up() {
  if (auto recovered = stack.bring_up(*replica); !recovered) return recovered;
  broker->on_members([this] { groups->members_changed(); });
  return {};
}

void Queues::Host::stop(bool silent) {
  if (!up()) return;
  all.world_.trace("n{} stops{}", id.value, silent ? " silently" : "");
  all.disturbed();
  ++life;
  if (all.protocol_) all.proposals_->stopped(*this);
  if (all.protocol_) all.sockets_->stopped(*this, silent);
  clients.clear();  // they hold queues, which use all of the following
  if (all.keys_) all.keys_->disconnect(*this);
  if (all.kinds_) all.kinds_->disconnect(slot);
  if (repair) all.repaired_ += repair->counts().entries_repaired;
  repair.reset();
  guard.reset();
  replica.reset();
  broker = nullptr;
  stack.dismantle();
  groups = nullptr;
  if (all.protocol_) all.proposals_->forget(*this);
  backlog.clear();
  disc.crash();
  all.lanes_->stopped(slot, silent);
}

/// The node stops itself; somebody starts it again.
void Queues::Host::failed(const Error& why) {
  all.world_.trace("n{} fails: {}", id.value, why.text);
  const bool corrupt = why.code == Errc::corruption;
  if (corrupt && all.flips_) throw Violation{"damage-stays-small", fmt::format("n{} stops: {}", id.value, why.text)};
  if (corrupt && !damaged && !disc.rotten()) throw Violation{"no-silent-shrink", why.text};
  all.world_.after(1'000, [this, corrupt, was = life] {
    if (was != life) return;
    if (corrupt) return all.refused(*this, make_error(Errc::corruption, "damage was met"));  // the next start reads everything
    stop(false);
    if (all.calm_) start();
  });
}

void Queues::Host::after_step() {
  for (int i = 0; i < 100 && turn_due; ++i) {
    turn_due = false;
    const Disc::OnLoop on_loop(disc, !repair);  // A damaged copy is mended on the loop.
    stack.turn([this] {
      replica->turn();
      if (repair) repair->tick();
    });
    check_turn_bound(stack.broker().work());
  }
  if (all.witness_) all.witness_->check_votes(*this);
}

void Queues::Host::tick() {
  all.world_.after(20'000, [this, was = life] {
    if (was != life) return;
    all.on(*this, [this] {
      replica->tick();
      if (all.demoted_ && replica->health().is_demoted(id)) all.demoted_->insert(slot);
      if (guard) guard->tick();
      for (const auto uid : replica->groups())
        if (const raft::Core* core = replica->core(uid); core->effective()) all.led_since_.try_emplace({uid, core->term()}, all.world_.now());
      const Millis due = broker->next_timer();
      if (due != 0 && due <= clock.steady_ms()) broker->on_time(clock.steady_ms()), turn_due = true;
      const Micros now = all.world_.now();
      if (now / 60'000 != (now - 20'000) / 60'000) watch_peers();
      if (now / 500'000 == (now - 20'000) / 500'000) return;
      stack.tick();
    });
    tick();
  });
}

/// As ClusterService::watch_peers.
void Queues::Host::watch_peers() {
  if (all.witness_) {  // The witness is in no group here, but a data node must notice its silence.
    std::vector<NodeId> others;
    for (const auto& [member, listed] : broker->catalogue().members())
      if (member != id.value) others.emplace_back(member);
    replica->set_cluster(kCluster, std::move(others));
  }
  stack.tick_members();
  turn_due = true;
  for (auto& [peer, since] : absent_since) {
    if (since == kGivenUp || all.world_.now() - since < kPatience) continue;
    since = kGivenUp;
    broker->pipes().on_node_down(peer.value);
  }
  std::erase_if(absent_since, [this](const auto& absent) {
    const bool is_removed = absent.second == kGivenUp && broker->catalogue().find_member(absent.first.value) == nullptr;
    if (is_removed) broker->pipes().on_node_down(absent.first.value, true);
    return is_removed;
  });
}

// ---- the catalogue --------------------------------------------------------------------------------------

void Queues::Host::propose(std::vector<metadata::Command> commands,
                           std::function<void(std::vector<Result<void>>)> done, const Requester&) {
  for (const auto& command : commands)
    if (const auto* ended = std::get_if<metadata::DeleteQueues>(&command)) {
      for (const QueueUid uid : ended->uids) all.expired(uid);
      if (all.freezes_) all.freezes_->on_deletion_proposed(*this);
    }
  if (all.proposals_) return all.proposals_->propose(*this, std::move(commands), std::move(done));
  auto change = std::make_shared<const Change>(Change{slot, life, std::move(commands), std::move(done)});
  all.world_.after(all.world_.prng.between(1'000, 15'000), [this, change = std::move(change)] { all.announce(change); });
}

void Queues::Host::catch_up(std::function<void(bool)> done) {
  if (all.proposals_) return all.proposals_->catch_up(*this, std::move(done));
  done(true);
}

/// Sessions rely on the steps coming between turns.
void Queues::Host::in_slices(std::string_view cause, std::function<bool()> step) {
  if (!all.protocol_) return StandaloneEnv::in_slices(cause, std::move(step));
  all.world_.after(5, [this, was = life, step = std::move(step)]() mutable {
    if (was != life || !up()) return;
    all.on(*this, [this, step = std::move(step)]() mutable {
      if (step()) in_slices({}, std::move(step));
      turn_due = true;
    });
  });
}

Millis Queues::Host::dead_for_ms(std::uint64_t member) const {
  if (all.proposals_) return all.proposals_->dead_for_ms(*this, NodeId(member));
  return replica->peers().suspected(NodeId(member)) || silence(NodeId(member)) > 1'000'000 ? 1 : 0;
}

bool Queues::with_majority(int slot) const {
  if (planned_ || pair_) return true;
  std::size_t seen = 1;
  for (const auto& other : hosts_)
    if (other->slot != slot && other->awake() && !network_.cut(slot, other->slot) && !network_.cut(other->slot, slot)) ++seen;
  return 2 * seen > hosts_.size() - static_cast<std::size_t>(std::ranges::count(hosts_, true, [](const auto& host) { return host->forgotten; }));
}

/// Waits for a majority; whoever dies meanwhile may have been heard or not.
void Queues::announce(const std::shared_ptr<const Change>& change) {
  Host& from = *hosts_[static_cast<std::size_t>(change->slot)];
  if (!change->done && !is_whole()) return;  // change_copies, which thought otherwise
  if (from.life != change->life && world_.prng.chance(1, 2)) return;
  if (from.life == change->life && !with_majority(change->slot)) {
    world_.after(100'000, [this, change] { announce(change); });
    return;
  }
  agreed(change);
}

/// Everybody hears of it in time.
void Queues::agreed(const std::shared_ptr<const Change>& change) {
  list_.push_back(change);
  for (const auto& command : change->commands) {
    if (!catalogue_.apply(command)) break;
    if (witness_) witness_->agreed(command);
  }
  for (const auto& [uid, truth] : truths_)
    if (catalogue_.find_queue(uid) == nullptr) truth->deleted();
  if (catalogue_.find_queue(passing_) == nullptr) passing_ = 0;
  for (auto& host : hosts_) tell(*host);
}

void Queues::tell(Host& host) {
  if (!host.up()) return;
  world_.after(world_.prng.between(300, 30'000), [this, &host, life = host.life, upto = list_.size()] {
    if (life != host.life) return;
    if (!with_majority(host.slot)) return tell(host);
    on(host, [&host, upto] { host.learn(upto); });
  });
}

void Queues::Host::learn(std::size_t upto) {
  while (heard < upto) {
    const Change& change = *all.list_[heard++];
    const bool ours = change.slot == slot && change.life == life;
    std::vector<Result<void>> results;
    for (const auto& command : change.commands) {
      if (!results.empty() && !results.back()) {
        results.push_back(results.back());
        continue;
      }
      const auto applied = broker->commit(command, ours);
      results.push_back(applied ? Result<void>{} : Result<void>{applied.error()});
    }
    if (ours && change.done) change.done(std::move(results));
    turn_due = true;
  }
}

}  // namespace warren::simulation
