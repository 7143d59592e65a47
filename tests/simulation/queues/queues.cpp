// The cluster of queues: what there is in the beginning, faults, the operator, and what must be true in the end.
#include "tests/simulation/queues/queues.h"

#include "tests/simulation/queues/queue_backups.h"
#include "tests/simulation/queues/queue_digests.h"
#include "tests/simulation/queues/queue_disc_use.h"
#include "tests/simulation/queues/queue_discs.h"
#include "tests/simulation/queues/queue_flips.h"
#include "tests/simulation/queues/queue_forced_boots.h"
#include "tests/simulation/queues/queue_freezes.h"
#include "tests/simulation/queues/queue_holds.h"
#include "tests/simulation/keys/queue_keys.h"
#include "tests/simulation/queues/queue_restores.h"
#include "tests/simulation/protocols/worlds.h"
#include "tests/simulation/queues/queue_nodes.h"
#include "tests/simulation/queues/queue_sockets.h"
#include "tests/simulation/queues/queue_witness.h"
#include "tests/simulation/queues/queue_zones.h"

#include <algorithm>
#include <array>

namespace warren::simulation {

namespace {

constexpr int kHosts = Queues::kHosts;

metadata::QueueDef queue_def(QueueUid uid, std::vector<std::uint64_t> replicas) {
  metadata::QueueDef def;
  def.uid = uid;
  def.vhost = "/";
  def.name = fmt::format("q{}", uid);
  def.type = metadata::QueueType::quorum;
  def.home = replicas.front();
  def.copies = static_cast<std::uint32_t>(replicas.size());
  def.replicas = std::move(replicas);
  return def;
}

/// What makes a difference to who gets which message when.
void add_features(metadata::QueueDef& def, Prng prng, bool may_lose) {
  if (def.type == metadata::QueueType::classic && prng.chance(1, 3)) def.arguments.set("x-max-priority", FieldValue(std::int64_t{3}));
  if (prng.chance(1, 4)) def.arguments.set("x-single-active-consumer", FieldValue(true));
  if (!may_lose || def.arguments.find("x-overflow") != nullptr) return;
  if (prng.chance(1, 8)) def.arguments.set("x-max-length", FieldValue(std::int64_t{20}));
  if (prng.chance(1, 8)) def.arguments.set("x-message-ttl", FieldValue(prng.between(0, 8'000)));
}

/// Dead letters go to q9 at most once, for each of their reasons.
void add_deaths(metadata::QueueDef& def, Prng prng) {
  def.arguments.set("x-dead-letter-exchange", FieldValue(std::string()));
  def.arguments.set("x-dead-letter-routing-key", FieldValue(std::string("q9")));
  if (prng.chance(1, 2)) def.arguments.set("x-delivery-limit", FieldValue(std::int64_t{2}));
  if (prng.chance(1, 3)) def.arguments.set("x-message-ttl", FieldValue(prng.between(0, 3'000)));
  if (prng.chance(1, 3)) def.arguments.set("x-max-length", FieldValue(std::int64_t{20}));
}

/// Strict priorities, and returns that are no failures. Only add_deaths() gives a queue a delivery limit.
void add_level_4_3(metadata::QueueDef& def) {
  def.level = metadata::CompatLevel::v4_3;
  if (def.arguments.find("x-delivery-limit") == nullptr) def.arguments.set("x-delivery-limit", FieldValue(std::int64_t{-1}));
}

std::vector<std::uint64_t> some_copies(Prng& prng, std::uint64_t hosts) {
  constexpr std::array<std::uint64_t, 6> kCopies{3, 3, 3, 3, 1, 5};
  std::vector<std::uint64_t> replicas;
  const std::uint64_t begin = prng.below(hosts), count = std::min(hosts, kCopies[prng.below(kCopies.size())]);
  for (std::uint64_t i = 0; i < count; ++i) replicas.push_back(1 + (begin + i) % hosts);
  return replicas;
}

}  // namespace

Queues::Queues(World& world, std::uint64_t seed, StoreKind store, Scene scene, Setback setback)
    : seed_(seed),
      scene_(scene),
      setback_(setback),
      planned_(scene == Scene::planned_stops),
      pair_(scene == Scene::lone_survivor),
      size_(scene == Scene::witness ? static_cast<std::uint64_t>(witnessed_hosts(seed))
            : scene == Scene::mixed_queues && setback == Setback::restores && seed % 3 != 0 ? 3
            : pair_ ? 2 : planned_ ? 2 + Prng(mix(seed, 0x512E)).below(kHosts - 1) : kHosts),
      world_(world),
      site_(world, kHosts, "h", store),
      nodes_(std::make_unique<Nodes>(*this)) {
  site_.inspector = nodes_.get();
  site_.connections = nodes_.get();
  site_.is_idle = true;
  for (whole_nodes::Machine* machine : site_.machines()) {
    Host& host = *hosts_.emplace_back(std::make_unique<Host>(*this, *machine));
    const auto slot = static_cast<std::uint64_t>(host.slot);
    if (scene == Scene::witness && slot == size_) machine->type = membership::NodeType::named("witness");
    if (scene == Scene::witness && size_ == 4 && slot < size_) machine->zone = fmt::format("z{}", slot % 2);
    if (scene == Scene::zones) machine->zone = fmt::format("z{}", Zones::zone_of_slot(host.slot));
    machine->is_spare = host.away = host.gone = slot >= size_ && !host.is_witness();
  }
}

/// The settings of all nodes.
void Queues::configure(Prng& prng) {
  config::Settings& settings = site_.settings;
  if (prng.chance(1, 3)) settings.cluster.append_bytes = 300;
  if (prng.chance(1, 2)) {
    group_options_.checkpoint_entries = 1 + prng.below(40);
    group_options_.trailing_entries = prng.below(10);
    group_options_.laggard_entries = 5 + prng.below(40);
    settings.cluster.snapshot_chunk = prng.between(100, 3'100);
    group_options_.cache_bytes = prng.chance(1, 2) ? 500 : 1 << 20;
  }
  if (Prng small(mix(seed_, 0xB0D6E7)); (scene_ == Scene::queues || scene_ == Scene::mixed_queues) && small.chance(1, 2)) {
    group_options_.kept_bytes = 1'000 + small.below(10'000);
    disc_use_ = std::make_unique<DiscUse>(*this);
  }
  // A queue keeps the copies that the world has chosen. Only the clients of a protocol leave that choice to the nodes.
  settings.queues.rebalance_after_ms = config::kInfinity;
  if (scene_ < Scene::mqtt) settings.queues.replicas = 1;
  if (scene_ == Scene::damaged_queues) {
    damage_ = std::make_unique<Prng>(mix(seed_, 0xDA3A6E));
    settings.queues.replica_replace_after_ms = 4'000;
  }
  if (setback_ == Setback::limping) settings.cluster.demotion_period_ms = 2'000;
  if (setback_ == Setback::message_groups || setback_ == Setback::ignored_keys) settings.queues.consumer_grace_ms = Keys::grace_ms(seed_);
  site_.lifecycle_options.force_boot_wait_ms = 2'000;
  site_.operations_options.founding_wait_ms = -1;  // A host with an empty volume must not found a second cluster.
}

void Queues::add_queues(Prng& prng, std::vector<metadata::Command>& first) {
  const std::uint64_t seed = seed_;
  metadata::QueueDef lone = queue_def(5, {1 + prng.below(size_)});
  lone.type = metadata::QueueType::classic;
  truths_[5] = std::make_shared<QueueTruth>(world_, lone, false);
  first.emplace_back(metadata::DeclareQueue{std::move(lone)});
  const bool dead_letters = prng.chance(1, 3);
  const bool at_most_once = !dead_letters && Prng(seed ^ 0xDEAD).chance(1, 2);
  for (const QueueUid uid : {QueueUid{7}, QueueUid{9}}) {
    metadata::QueueDef def = queue_def(uid, some_copies(prng, size_));
    if (Prng(seed ^ (0xC1A551C + uid)).chance(1, 3)) def.type = metadata::QueueType::classic;
    if (dead_letters && uid == 7) {
      def.arguments.set("x-dead-letter-exchange", FieldValue(std::string()));
      def.arguments.set("x-dead-letter-routing-key", FieldValue(std::string("q9")));
      def.arguments.set("x-dead-letter-strategy", FieldValue(std::string("at-least-once")));
      def.arguments.set("x-overflow", FieldValue(std::string("reject-publish")));
      def.arguments.set("x-delivery-limit", FieldValue(std::int64_t{3}));
    } else if (prng.chance(1, 6) && !(at_most_once && uid == 9)) {  // which refuses no dead letter
      def.arguments.set("x-overflow", FieldValue(std::string("reject-publish")));
      def.arguments.set("x-max-length", FieldValue(std::int64_t{50}));
    }
    add_features(def, Prng(seed ^ (0xFEA7 + uid)), !dead_letters);
    if (setback_ == Setback::small_windows && seed % 2 == 0) def.arguments.set("x-requeue-to", FieldValue(std::string("back")));
    if (at_most_once && uid == 7) add_deaths(def, Prng(mix(seed, 0xDEAD)));
    if (def.type == metadata::QueueType::quorum && Prng(mix(seed, 0x4300 + uid)).chance(1, 3)) add_level_4_3(def);
    truths_[uid] = std::make_shared<QueueTruth>(world_, def, (dead_letters || at_most_once) && uid == 9,
                                                at_most_once ? &deaths_ : nullptr);
    first.emplace_back(metadata::DeclareQueue{std::move(def)});
  }
}

void Queues::add_protocol(std::vector<metadata::Command>& first) {
  sockets_ = std::make_unique<Sockets>(*this, first);
  if (seed_ % 3 == 0) {  // The rate slows the publishers. The other two limits only travel with each change.
    metadata::PutVhost limited;
    limited.def.name = "/";
    limited.def.limits = {{"max-publish-rate", 100}, {"max-mqtt-sessions", 9'999}, {"max-retained-messages", 9'999}};
    first.emplace_back(std::move(limited));
  }
  if (scene_ == Scene::mqtt) protocol_ = make_mqtt_clients(world_, *sockets_);
  if (scene_ == Scene::streams) protocol_ = make_stream_clients(world_, *sockets_);
  if (scene_ == Scene::amqp10) {
    metadata::PutCluster cluster;
    cluster.def.choose_level(seed_ % 2 == 0 ? metadata::CompatLevel::v4_2 : metadata::CompatLevel::v4_3);
    protocol_ = make_amqp10_clients(world_, *sockets_, cluster.def.level);
    first.emplace_back(std::move(cluster));
  }
  if (scene_ == Scene::devices) protocol_ = make_roaming_clients(world_, *sockets_);
  if (scene_ == Scene::devices) freezes_ = std::make_unique<Freezes>(*this, setback_ == Setback::lost_owners);
}

void Queues::begin() {
  Prng prng(seed_ ^ 0xC0FFEE);
  configure(prng);
  found_cluster();
  constexpr std::array<Micros, 4> kGaps{1'000, 4'000, 15'000, 60'000};
  client_gap_us_ = kGaps[prng.below(kGaps.size())];
  const bool has_protocol = scene_ >= Scene::mqtt, has_kinds = scene_ >= Scene::mixed_queues && !has_protocol;
  const bool has_keys = setback_ == Setback::message_groups || setback_ == Setback::ignored_keys;
  if (has_protocol || has_keys) client_gap_us_ = kGaps.back();
  if (has_kinds) client_gap_us_ = std::max<Micros>(client_gap_us_, 15'000);
  metadata::PutVhost vhost;
  vhost.def.name = "/";
  std::vector<metadata::Command> first{vhost};
  add_queues(prng, first);
  if (has_kinds) kinds_ = std::make_unique<QueueKinds>(world_, seed_, size_, first);
  if (scene_ == Scene::mixed_queues && setback_ == Setback::none) kinds_->add_delay_operator();
  if (scene_ == Scene::backups) backups_ = std::make_unique<Backups>(*this, seed_, first);
  if (has_keys) keys_ = std::make_unique<Keys>(*this, seed_, setback_ == Setback::message_groups, first);
  if (has_protocol) add_protocol(first);
  if (scene_ == Scene::witness) witness_ = std::make_unique<Witness>(*this, seed_);
  if (scene_ == Scene::zones) zones_ = std::make_unique<Zones>(*this);
  if (scene_ == Scene::flipped_bits || (witness_ && witnessed_flips(seed_))) flips_ = std::make_unique<Flips>(*this, seed_);
  if (scene_ == Scene::flipped_bits) digests_ = std::make_unique<Digests>(*this);
  second_disc_ = std::make_unique<SecondDisc>(*this);
  if (setback_ == Setback::restores) restores_ = std::make_unique<Restores>(*this, seed_);
  if (setback_ == Setback::forced_boots && damage_) forced_boots_ = std::make_unique<ForcedBoots>(*this, seed_);
  if (setback_ == Setback::limping) demoted_.emplace();
  if (setback_ == Setback::holds) holds_ = std::make_unique<Holds>(*this, seed_);
  install(std::move(first));
  if (Prng(seed_ ^ 0xFA2).chance(1, 10)) network_.distance_us = prng.between(50'000, 250'000);
  client_loop();
  operator_loop();
  if (damage_) operator_of_losses();
  if (kinds_) kinds_loop();
}

bool Queues::drops(QueueUid uid) const {
  const auto* def = catalogue_.find_queue(uid);
  if (def == nullptr) return false;
  const auto has = [def](const char* argument) { return def->arguments.find(argument) != nullptr; };
  return has("x-message-ttl") || (has("x-max-length") && !has("x-overflow"));
}

Queues::~Queues() {
  for (auto& host : hosts_) host->stop(true);
}

void Queues::connect(Host& host) {
  if (host.is_witness()) return;
  if (protocol_) protocol_->install(*host.broker);
  if (keys_) keys_->connect(host);
  if (kinds_) kinds_->connect(host.slot, *host.broker);
  for (const QueueUid uid : {QueueUid{5}, QueueUid{7}, QueueUid{9}})
    for (std::uint64_t n = world_.prng.below(3); n > 0; --n)
      host.clients.push_back(std::make_unique<Client>(*this, host.slot, uid, next_client_++));
}

/// Somebody comes for the queue that will not be there for long.
void Queues::visit(Host& host) {
  if (passing_ == 0 || host.is_witness() || host.clients.size() >= 12 || !host.broker->queues().endpoint(passing_)) return;
  host.clients.push_back(std::make_unique<Client>(*this, host.slot, passing_, next_client_++));
}

void Queues::client_loop() {
  world_.after(world_.prng.between(1, 2 * client_gap_us_), [this] { client_loop(); });
  if (quiet_) return;  // all come to rest
  Host& host = *hosts_[world_.prng.below(hosts_.size())];
  on(host, [this, &host] {
    if (world_.prng.chance(1, 20)) visit(host);
    if (!host.clients.empty()) host.clients[world_.prng.below(host.clients.size())]->act();
  });
}

void Queues::kinds_loop() {
  if (quiet_) return;
  world_.after(world_.prng.between(1, 80'000), [this] { kinds_loop(); });
  Host& host = *hosts_[world_.prng.below(size_)];
  on(host, [this, &host] { kinds_->act(host.slot); });
}

// ---- faults ---------------------------------------------------------------------------------------------

void Queues::inject(const Fault& fault) {
  world_.trace("fault {}", simulation::describe(fault));
  if (forced_boots_ && forced_boots_->is_forcing()) return;
  if (fault.kind == FaultKind::setback && holds_) return holds_->inject(fault.ms * 1000);
  if (fault.kind == FaultKind::setback) return restores_ ? restores_->inject(fault.ms * 1000) : forced_boots_ ? forced_boots_->inject() : void();
  if (fault.kind != FaultKind::stop) ++disturbances_;
  if ((witness_ && witness_->inject(fault)) || (zones_ && zones_->inject(fault))) return;
  if (network_.inject(fault, kHosts)) return;
  Host& host = *hosts_[fault.a % hosts_.size()];
  switch (fault.kind) {
    case FaultKind::kill: return fault.b % 3 == 0 ? stop_in_haste(host) : host.stop(false);
    case FaultKind::power_loss: return host.stop(true);
    case FaultKind::power_loss_all:
      for (auto& each : hosts_) each->stop(true);
      [[fallthrough]];
    case FaultKind::restart:
      for (auto& each : hosts_) world_.after(world_.prng.between(0, 800'000), [&each] { each->start(); });
      return;
    case FaultKind::pause: return host.pause(fault.ms * 1000);
    case FaultKind::disc_stall: return host.disc.stall(fault.ms * 1000);
    case FaultKind::discs_slow:
      for (auto& each : hosts_)
        if (fault.b != 0 || each.get() == &host) each->disc.slow_down(fault.ms * 1000);
      return;
    case FaultKind::disc_error: return host.disc.fail_next();
    case FaultKind::disc_full: return host.disc.fill(fault.ms * 1000);
    case FaultKind::clock_jump: return host.shift_wall_clock((fault.b % 2 ? 1 : -1) * 3'600'000);
    case FaultKind::coup:
      if (Host* leader = leader_of(keys_ ? keys_->some_queue(fault.b) : fault.b % 2 ? 7 : 9)) network_.isolate(leader->slot, kHosts, fault.ms * 1000);
      return;
    case FaultKind::transfer:
      for (const QueueUid uid : all_groups())
        if (Host* leader = leader_of(uid))
          on(*leader, [leader, uid, to = hosts_[fault.b % kHosts]->id] { (void)leader->replica->transfer(uid, to); });
      return;
    case FaultKind::membership: return change_copies(fault.b);
    case FaultKind::stop: return stop_as_planned(host, fault.ms * 1000);
    default:
      if (pair_ && fault.kind == FaultKind::host_lost) return lose_one_of_two(host, fault.ms * 1000);
      if (flips_ && fault.kind == FaultKind::disc_rot) return flips_->inject(host);
      return damage_ ? inject_damage(host, fault) : void();
  }
}

std::vector<QueueUid> Queues::all_groups() const {
  std::vector<QueueUid> uids = kinds_ ? kinds_->groups() : std::vector<QueueUid>();
  for (const auto& [uid, truth] : truths_) uids.push_back(uid);
  if (backups_) backups_->add_groups(uids);
  return uids;
}

/// An orderly stop, which a service manager may cut short.
void Queues::stop_in_haste(Host& host) {
  if (!host.awake() || host.stopping) return;
  // The votes could go to a host whose loss nobody has noticed yet, and the metadata would never have a majority again.
  if (damage_ && !is_whole()) return host.stop(false);
  host.stop_in_order([] {});
  world_.after(world_.prng.between(10'000, 1'000'000), [this, &host, kills = host.kills] {
    if (kills == host.kills && !calm_) host.stop(false);
  });
}

/// Somebody wants a copy here, or none any more.
void Queues::change_copies(std::uint64_t random) {
  Prng prng(random);
  const auto* def = catalogue_.find_queue(prng.chance(1, 2) ? 7 : 9);
  const Host& place = *hosts_[prng.below(kHosts)];
  if (place.away || place.is_witness()) return;
  const std::uint64_t member = place.id.value;
  const bool removes = def->has_copy(member);
  if (removes && !is_whole()) return;  // it may be the last one that can be read
  world_.trace("q{} {} a copy on n{}", def->uid, removes ? "loses" : "gets", member);
  if (!removes) return propose({metadata::ChangeReplica{def->uid, member, metadata::ChangeReplica::What::add}});
  removal_until_ = world_.now() + 5'000'000;
  propose({metadata::ChangeReplica{def->uid, member, metadata::ChangeReplica::What::remove}}, [this] { removal_until_ = 0; });
}

/// A queue comes and goes, whatever else happens, and the next one has its name. One with x-expires goes by itself.
void Queues::change_queues() {
  const bool stands = calm_ && leader_of(passing_) == nullptr;  // its copies went with their hosts
  if (expires(passing_) && !stands) return;
  std::vector<metadata::Command> commands;
  if (passing_ != 0) commands.emplace_back(metadata::DeleteQueue{"/", "passing", passing_});
  if (commands.empty() || (!calm_ && world_.prng.chance(1, 2))) {
    std::vector<std::uint64_t> replicas = some_copies(world_.prng, size_);
    // Those that run found the group (QueuePlacement::place_copies).
    std::stable_partition(replicas.begin(), replicas.end(), [this](std::uint64_t place) { return !hosts_[place - 1]->away; });
    metadata::QueueDef def = queue_def(0, std::move(replicas));
    def.name = "passing";
    if (witness_) Witness::place(def);
    number_to_ids(def);
    let_expire(def);
    commands.emplace_back(metadata::DeclareQueue{std::move(def)});
  }
  propose(std::move(commands));
}

void Queues::operator_loop() {
  world_.after(200'000, [this] { operator_loop(); });
  if (calm_)
    for (auto& each : hosts_) each->start();
  if (calm_ ? passing_ != 0 : world_.prng.chance(1, 8)) change_queues();
  Host& host = *hosts_[world_.prng.below(hosts_.size())];
  if (!world_.prng.chance(1, 4)) return;
  on(host, [this, &host] {
    host.replica->write_checkpoints([this, &host, life = host.life] {
      world_.after(1, [this, &host, life] {
        if (life != host.life || calm_ || host.disc.tidy()) return;
        host.stop(true);
      });
    });
  });
}

void Queues::heal_all() {
  world_.trace("everything heals");
  calm_ = true;
  network_.calm();
  for (auto& host : hosts_) {
    host->disc.heal();
    if (flips_ && !host->gone) host->disc.start();  // a scrub
    host->start();
  }
}

// ---- the end --------------------------------------------------------------------------------------------

Queues::Host* Queues::leader_of(QueueUid uid) {
  Host* best = nullptr;
  for (auto& host : hosts_) {
    const raft::Core* core = host->awake() ? host->replica->core(uid) : nullptr;
    if (core && core->effective() && (!best || core->term() > best->replica->core(uid)->term())) best = host.get();
  }
  return best;
}

/// Core::vouched_for: where the way is long, what an answer takes and two heartbeats.
Micros Queues::lease() const {
  const Micros answer = 2 * (network_.distance_us + 1'000) + (network_.slow_permille != 0 ? network_.slow_us : 0);
  const config::ClusterSettings& settings = site_.settings.cluster;
  return std::max<Micros>(1000 * settings.lease_ms, answer + 2'000 * settings.peer_heartbeat_ms);
}

Micros Queues::led_for(const Host& leader, QueueUid uid) const {
  const auto found = led_since_.find({uid, leader.replica->core(uid)->term()});
  return found == led_since_.end() ? 0 : world_.now() - found->second;
}

std::string Queues::describe(QueueUid uid) {
  std::string out = fmt::format("q{}:", uid);
  if (truths_.contains(uid)) out += fmt::format(" {} messages live from {} on;", truth(uid).live(), truth(uid).oldest());
  for (auto& host : hosts_) {
    const raft::Core* core = host->up() ? host->replica->core(uid) : nullptr;
    const auto queue = host->up() ? host->broker->queues().queue(uid) : nullptr;
    out += fmt::format(" [n{} believes in {}", host->id.value, host->up() ? host->broker->queues().leader_of(uid) : 0);
    if (core) out += fmt::format(" term {} last {} applied {}", core->term(), core->log().last_index(), core->applied_index());
    if (core && leader_of(uid) == nullptr) {
      out += fmt::format(" last term {} commit {} promised {}/{} voters", core->log().last_term(), core->commit_index(),
                         core->promised().term, core->promised().index);
      for (const NodeId voter : core->config().voters) out += fmt::format(" n{}", voter.value);
      for (const NodeId voter : core->config().outgoing) out += fmt::format(" (n{})", voter.value);
    }
    if (queue) {
      out += fmt::format(" serves ready {} unacked {}", queue->stats().ready, queue->stats().unacked);
      for (const auto& consumer : queue->consumers())
        if (consumer.unacked != 0) out += fmt::format(", {} by {}", consumer.unacked, consumer.spec.tag);
    }
    out += "]";
  }
  return out;
}

/// Why the copies of a queue do not agree yet; "" when they do.
std::string Queues::unequal(QueueUid uid) {
  const Host* leader = leader_of(uid);
  if (!leader) return "nobody leads; " + describe(uid);
  const raft::Core& core = *leader->replica->core(uid);
  if (core.config_pending() || core.config().joint()) return "its members change";
  const auto machine = [uid](const Host& host) -> broker::QueueMachine& {
    return static_cast<queue_logs::CopyMachine*>(host.replica->machine(uid))->queue();
  };
  const bool is_stream = catalogue_.find_queue(uid)->type == metadata::QueueType::stream;
  const auto extent = [uid](const Host& host) {
    auto stream = host.groups->stream(uid);
    if (!stream) stream = std::make_shared<broker::StreamIndex>();  // The copy is empty, and its type is not known yet.
    return std::tuple(stream->first(), stream->next(), stream->bytes());
  };
  for (const NodeId member : core.config().members()) {
    if (host_of(member) == nullptr) return fmt::format("the former member n{} is still counted", member.value);
    const Host& other = *host_of(member);
    if (other.gone) continue;
    const raft::Core* copy = other.replica->core(uid);
    if (!copy || copy->applied_index() != core.applied_index()) return fmt::format("n{} is behind", member.value);
    if (!is_stream && (machine(other).unfinished() || machine(*leader).unfinished())) return "a record is applied in part";
    if (is_stream ? extent(other) != extent(*leader) : machine(other).all_rows() != machine(*leader).all_rows())
      throw Violation{"replica-equality", fmt::format("q{}: n{} and n{} differ at {}", uid, leader->id.value, member.value, core.applied_index())};
  }
  return "";
}

std::string Queues::unsettled() {
  for (const auto& host : hosts_)
    if (!host->up() && !host->gone) return fmt::format("n{} is down", host->id.value);
  for (const auto& host : hosts_)
    for (const auto& client : host->clients)
      if (auto what = client->waits_for(); !what.empty()) return fmt::format("a client of n{} waits for {}", host->id.value, what);
  if (auto why = witness_ ? witness_->pending() : zones_ ? zones_->pending() : ""; !why.empty()) return why;
  if (auto why = keys_ ? keys_->pending() : ""; !why.empty()) return why;
  if (auto why = forced_boots_ ? forced_boots_->pending() : ""; !why.empty()) return why;
  if (flips_)
    for (const std::string& why : {flips_->unrepaired(), digests_ ? digests_->pending() : ""})
      if (!why.empty()) return why;
  for (const auto& [uid, truth] : truths_) {
    if (truth->is_deleted()) {
      for (const auto& host : hosts_)
        if (host->up() && (host->broker->queues().endpoint(uid) || host->replica->core(uid))) return fmt::format("n{} keeps q{}, which is deleted", host->id.value, uid);
      continue;
    }
    if (truth->live() != 0) return fmt::format("q{} keeps {} messages", uid, truth->live());
    if (auto why = unequal(uid); !why.empty()) return fmt::format("q{}: {}", uid, why);
  }
  if (passing_ != 0) return fmt::format("q{} is there still", passing_);
  if (deaths_.due() != 0) return fmt::format("{} dead letters of q7 did not come to q9", deaths_.due());
  if (kinds_) {
    if (auto what = kinds_->unanswered(); !what.empty()) return what;
    for (const QueueUid uid : kinds_->groups())
      if (auto why = unequal(uid); !why.empty()) return fmt::format("q{}: {}", uid, why);
  }
  if (backups_) return backups_->pending();
  if (protocol_) return protocol_->pending();
  return damage_ ? uncopied() : "";
}

void Queues::wait_for(const std::string& why, Micros end) {
  if (world_.now() >= end) throw Violation{"liveness", why + "; " + describe(7) + "; " + describe(9)};
  world_.run(world_.now() + 50'000);
}

void Queues::demand(Millis within) {
  const int patience = network_.distance_us == 0 ? 1 : 3;  // a snapshot in small pieces has a long way then
  const Micros allowed = patience * within * 1000, end = world_.now() + allowed;
  const std::uint64_t before = confirms_;
  while (anybody() == nullptr) wait_for("no node runs", end);
  if (std::all_of(hosts_.begin(), hosts_.end(), [](const auto& host) { return host->clients.empty(); }))
    anybody()->clients.push_back(std::make_unique<Client>(*this, anybody()->slot, 7, next_client_++));
  while (confirms_ == before) wait_for("nothing is confirmed any more", end);
  quiet_ = true;
  if (protocol_) protocol_->wind_down();
  // The consumers of a lost host keep a queue in use for a minute after the host is given up. Its expiry counts from then.
  constexpr Millis kGivenUpWithinMs = 5'000;
  drain(end + (expires(passing_) ? (kGivenUpWithinMs + expires_) * 1000 : 0));
  check_confirmed();
  if (digests_ && digests_->spoil_a_follower()) {
    leave_backlogs();
    drain(world_.now() + allowed);
    digests_->disarm();
  }
  if (protocol_) protocol_->before_restart();
  if (keys_) keys_->leave_backlogs();
  restart_all();
  if (protocol_) protocol_->after_restart();
  drain(world_.now() + allowed);
  check_confirmed();
  if (kinds_) read_kinds(allowed);
}

/// Clients take what is left, until nothing is unsettled.
void Queues::drain(Micros end) {
  std::uint64_t life = 0;
  const Host* taker = nullptr;
  for (std::string why = "it began"; !why.empty(); why = unsettled()) {
    if (Host* now = anybody(); now != nullptr && (taker == nullptr || taker->life != life)) {  // somebody has to take what is left
      taker = now;
      life = now->life;
      for (const QueueUid uid : {QueueUid{5}, QueueUid{7}, QueueUid{9}})
        now->clients.push_back(std::make_unique<Client>(*this, now->slot, uid, next_client_++));
    }
    for (auto& host : hosts_)
      on(*host, [&host] {
        for (auto& client : host->clients) client->acknowledge_all();
      });
    wait_for(why, end);
  }
}

void Queues::check_confirmed() {
  for (const auto& [uid, id] : confirmed_) {
    const bool gone = drops(uid) || truth(uid).is_deleted() || truth(uid).purged(id) || truth(uid).lost(id) || came_.contains({uid, id});
    const bool dead = uid == 7 && truth(9).takes_dead_letters() && (came_.contains({9, id}) || truth(9).purged(id) || truth(9).lost(id) || deaths_.has_left(id));
    if (!gone && !dead)
      throw Violation{"confirmed-comes", fmt::format("q{} {}.{} was confirmed and came to nobody", uid, id >> 32, id & 0xFFFFFFFF)};
  }
}

void Queues::add_to(RunResult& result) const {
  result.acks += confirms_;
  result.reads += deliveries_;
  result.refused += refused_;
  result.again += again_;
  result.rebuilt += rebuilt_;
  result.gone += gone_;
  result.recovered += recovered_;
  result.stopped += stopped_;
  result.went_on += went_on_;
  result.rests += rests_;
  result.setbacks += (restores_ ? restores_->restored() : 0) + (forced_boots_ ? forced_boots_->forced() : 0) +
                     (holds_ ? holds_->heard() : 0) + (demoted_ ? demoted_->size() : 0);
  result.went_alone += went_alone_;
  result.repaired += repaired_;
  result.outvoted += outvoted_;
  result.beyond_majority += beyond_majority_;
  if (backups_) backups_->add_to(result);
  if (protocol_) protocol_->add_to(result);
  if (keys_) keys_->add_to(result);
  if (kinds_) result.read_back = kinds_->read();
}

}  // namespace warren::simulation
