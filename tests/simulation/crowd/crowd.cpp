#include "tests/simulation/crowd/crowd.h"

#include <algorithm>
#include <numeric>
#include <utility>

#include "tests/simulation/crowd/crowd_node.h"

namespace warren::simulation {

namespace {
constexpr Micros kSecond = 1'000'000;
}

/// A channel with confirms that has at most one message on its way.
class Crowd::Client final : public broker::Publisher {
 public:
  Client(Crowd& crowd, std::uint64_t through, std::vector<std::uint64_t> queues, bool repeats)
      : crowd_(crowd), node_(crowd.node(through)), queues_(std::move(queues)), repeats_(repeats) {}

  void publish_soon() {
    since_ = crowd_.world.now();
    if (node_.runs()) node_.host.post([this] { publish(); });
  }
  bool waits() const { return since_ != 0; }
  Micros take_longest() {
    return std::max(std::exchange(longest_, 0), waits() ? crowd_.world.now() - since_ : 0);
  }

 private:
  void publish() {
    constexpr std::string_view kProperties("\0\0", 2);
    const broker::PublishBatchRef batch(new broker::PublishBatch(this));
    batch->block = Block::make(broker::record_bytes(0, 1, kProperties.size(), 0));
    broker::RecordHeader header{};
    header.flags = broker::kPersistent;
    header.expiration_ms = broker::kNoExpiration;
    broker::append_record(*batch->block, header, "", "q", kProperties);
    batch->count = 1;
    batch->first_seq = 1;
    const broker::RecordRef record{0, 0};
    batch->expect();
    for (const std::uint64_t uid : queues_) {
      node_.host.charge(Costs::kRouting);
      node_.broker->queues().endpoint(uid)->publish(*batch, {&record, 1});
    }
    batch->answered();
  }

  void on_settled(broker::PublishBatch& batch) override try {
    if (!batch.rejected.empty()) {
      const auto& leaderless = node_.broker->queues().leaderless();
      throw Violation{
          "no-refusal",
          fmt::format("{} of {} queues refused a publish after {} ms; {}", batch.rejected.size(),
                      queues_.size(), (crowd_.world.now() - since_) / 1'000,
                      leaderless.empty() ? "" : crowd_.describe(*leaderless.begin()))};
    }
    longest_ = std::max(longest_, crowd_.world.now() - std::exchange(since_, 0));
    if (repeats_) crowd_.world.after(kSecond / 10, [this] { publish_soon(); });
  } catch (const Violation& violation) {
    crowd_.world.throw_later(violation);
  }

  Crowd& crowd_;
  CrowdNode& node_;
  const std::vector<std::uint64_t> queues_;
  const bool repeats_;
  Micros since_{0}, longest_{0};
};

Crowd::Crowd(const CrowdOptions& options) : options(options), world(options.seed) {
  const std::uint64_t joined = options.joined == 0 ? options.nodes : options.joined;
  Change first;
  for (std::uint64_t id = 1; id <= options.nodes; ++id) {
    nodes_.push_back(std::make_unique<CrowdNode>(*this, id));
    if (id <= joined) first.commands.emplace_back(member(id));
  }
  metadata::PutVhost vhost;
  vhost.def.name = "/";
  first.commands.emplace_back(vhost);
  changes.push_back(std::move(first));
  for (std::uint64_t id = 1; id <= joined; ++id) start(id);
  run(kSecond);
}

Crowd::~Crowd() = default;

metadata::PutMember Crowd::member(std::uint64_t id) const {
  metadata::MemberDef def{id, fmt::format("{:016}", id), fmt::format("rabbit@n{}", id), false};
  def.witness = options.has_witness && id == options.nodes;
  if (options.has_zones) def.tags["zone"] = std::to_string(id % 3);
  return {std::move(def), 0};
}

/// In zones the copies are neighbours, so that each is in another zone.
std::vector<std::uint64_t> Crowd::founders_of(std::uint64_t uid) const {
  const std::uint64_t nodes = options.has_witness   ? options.nodes - 1
                              : options.joined == 0 ? options.nodes
                                                    : options.joined;
  const std::uint64_t first = nodes <= 3 ? 0 : uid;
  std::vector<std::uint64_t> founders;
  for (std::uint64_t n = 0; n < std::min<std::uint64_t>(nodes, 3); ++n)
    founders.push_back((first + n) % nodes + 1);
  return founders;
}

void Crowd::agree(Change change) {
  world.after(3'000, [this, agreed = std::make_shared<Change>(std::move(change))] {
    changes.push_back(std::move(*agreed));
    for (const auto& each : nodes_)
      if (each->broker && !isolated_.contains(each->id))
        each->host.post([node = each.get()] { node->learn(); });
  });
}

bool Crowd::are_linked(std::uint64_t one, std::uint64_t other) {
  return node(one).runs() && node(other).runs() && !isolated_.contains(one) &&
         !isolated_.contains(other);
}

// ---- the operator -------------------------------------------------------------------------------

/// As an import of definitions, which proposes the next queues when the last ones are applied.
void Crowd::import_queues() {
  constexpr std::uint64_t kAtOnce = 32;
  for (std::uint64_t uid = 1; uid <= options.queues && !options.has_brokers; ++uid)
    for (const std::uint64_t id : founders_of(uid))
      node(id).found_bare_group(uid, founders_of(uid));
  if (!options.has_brokers) return;
  std::uint64_t next = 1;
  bool is_done = false;
  std::function<void(std::vector<Result<void>>)> go_on = [&](const auto& results) {
    for (const Result<void>& result : results)
      if (!result) throw Violation{"queues-are-declared", result.error().text};
    Change change{{}, 1, node(1).life, go_on};
    for (; next <= options.queues && change.commands.size() < kAtOnce; ++next) {
      metadata::QueueDef def;
      def.vhost = "/";
      def.name = fmt::format("q{}", next);
      def.uid = next;
      def.durable = true;
      def.type = metadata::QueueType::quorum;
      def.replicas = founders_of(next);
      def.home = def.replicas.front();
      def.copies = options.has_witness ? 2 : 3;
      change.commands.emplace_back(metadata::DeclareQueue{std::move(def)});
    }
    is_done = change.commands.empty();
    if (!is_done) agree(std::move(change));
  };
  go_on({});
  await("the import", [&] { return is_done; });
}

void Crowd::tell_links(std::uint64_t id, bool up) {
  for (const auto& other : nodes_) {
    if (other->id == id || !are_linked(id, other->id)) continue;
    for (const auto& [at, peer] : {std::pair(id, other->id), std::pair(other->id, id)})
      node(at).host.receive(peer, 0, false, [&node = node(at), peer = peer, up] {
        up ? node.on_peer_up(peer) : node.on_peer_down(peer);
      });
  }
}

void Crowd::kill(std::uint64_t id) {
  tell_links(id, false);
  node(id).kill();
}

void Crowd::start(std::uint64_t id) {
  node(id).start();
  tell_links(id, true);
}

void Crowd::freeze(std::uint64_t id, Micros length) { node(id).host.freeze(length); }

/// The nodes notice a cut only by the silence. Frames were lost, so their streams are made anew.
void Crowd::isolate(std::uint64_t id, bool isolated) {
  if (isolated) return void(isolated_.insert(id));
  isolated_.erase(id);
  tell_links(id, false);
  tell_links(id, true);
  agree({});
}

void Crowd::join(std::uint64_t id) {
  agree({{member(id)}});
  run(kSecond / 100);
  start(id);
}

void Crowd::drain(std::uint64_t id) {
  CrowdNode& drained = node(id);
  drained.rests = true;
  Micros again_at = 0;
  await("the drain", [&] {
    if (world.now() >= again_at) {
      again_at = world.now() + 2 * kSecond;
      drained.host.post([&drained] { drained.groups->hand_leaders_over(); });
    }
    return leaders_on(id) == 0;
  });
}

void Crowd::move_all_leaders_to(std::uint64_t heir) {
  constexpr std::size_t kAtOnce = 64;  // The leader balancer has such a window.
  await("the moves of the leaders", [&] {
    for (const auto& each : nodes_) {
      if (each->id == heir) continue;
      each->host.post([this, &node = *each, heir] {
        std::size_t moving = node.broker->queues().leaderless().size();
        for (std::uint64_t uid = 1; uid <= options.queues && moving < kAtOnce; ++uid)
          if (node.groups->hand_over(uid, raft::NodeId(heir))) ++moving;
      });
    }
    run(kSecond / 2);
    return leaders_on(heir) == options.queues;
  });
}

// ---- clients ------------------------------------------------------------------------------------

Micros Crowd::publish_to_all(std::uint64_t through) {
  std::vector<std::uint64_t> all(options.queues);
  std::iota(all.begin(), all.end(), 1);
  Client& client = **clients_.insert(
      clients_.begin(), std::make_unique<Client>(*this, through, std::move(all), false));
  client.publish_soon();
  await("a message to all queues", [&client] { return !client.waits(); });
  ++confirmed_;
  return client.take_longest();
}

void Crowd::keep_busy(std::uint64_t through, const std::vector<std::uint64_t>& queues) {
  for (const std::uint64_t uid : queues) {
    busy_.insert(uid);
    clients_.push_back(std::make_unique<Client>(*this, through, std::vector{uid}, true));
    clients_.back()->publish_soon();
  }
}

Micros Crowd::take_longest_pause() {
  Micros longest = 0;
  for (const auto& client : clients_) longest = std::max(longest, client->take_longest());
  return longest;
}

// ---- checks -------------------------------------------------------------------------------------

/// The limit is many times what the work of any recovery takes.
Micros Crowd::await(const std::string& what, const std::function<bool()>& is_done) {
  constexpr Micros kForEachQueue = 2'000;
  const Micros begin = world.now();
  const Micros limit =
      30 * kSecond + static_cast<Micros>(options.queues) * kForEachQueue * options.slowdown;
  while (!is_done()) {
    if (world.now() - begin > limit)
      throw Violation{"recovery-converges",
                      fmt::format("{} has not ended after {} s", what, limit / kSecond)};
    run(kSecond / 20);
  }
  return world.now() - begin;
}

bool Crowd::has_recovered(std::uint64_t uid) {
  const raft::Core* leader = nullptr;
  for (const auto& each : nodes_) {
    if (!are_linked(each->id, each->id)) continue;
    if (each->broker && each->broker->queues().leaderless().contains(uid)) return false;
    const raft::Core* core = each->replica->core(uid);
    if (core != nullptr && core->effective() && (!leader || core->term() > leader->term()))
      leader = core;
  }
  if (leader == nullptr || leader->config_pending()) return false;
  const CrowdNode& home = node(leader->self().value);
  std::size_t running = 0;
  for (const raft::NodeId id : leader->config().members()) {
    if (!are_linked(home.id, id.value)) continue;
    const raft::Core* copy = node(id.value).replica->core(uid);
    if (copy == nullptr || copy->leader() != leader->self() || !leader->config().is_voter(id) ||
        copy->applied_index() != leader->log().last_index())
      return false;
    ++running;
  }
  const bool all_run = std::ranges::all_of(nodes_, [](const auto& each) { return each->runs(); });
  return !all_run || !isolated_.empty() || running == (options.has_witness ? 2 : 3);
}

std::string Crowd::describe(std::uint64_t uid) {
  std::string text = fmt::format("q{}:", uid);
  for (const auto& each : nodes_)
    if (const raft::Core* core = each->runs() ? each->replica->core(uid) : nullptr)
      text += fmt::format(" [n{} {} of n{}, term {}, applied {} of {}]", each->id,
                          raft::role_name(core->role()), core->leader().value, core->term(),
                          core->applied_index(), core->log().last_index());
  return text;
}

Micros Crowd::await_recovery() {
  std::uint64_t next = 1;
  return await("the recovery", [&] {
    while (next <= options.queues && (busy_.contains(next) || has_recovered(next))) ++next;
    return next > options.queues;
  });
}

void Crowd::check_messages() {
  std::set<std::uint64_t> served;
  for (const auto& each : nodes_) {
    if (!are_linked(each->id, each->id)) continue;
    for (const auto& [uid, queue] : each->broker->queues().served()) {
      served.insert(uid);
      if (!busy_.contains(uid) && queue->stats().ready != confirmed_)
        throw Violation{"confirmed-stored", fmt::format("q{} holds {} messages of {}", uid,
                                                        queue->stats().ready, confirmed_)};
    }
  }
  if (served.size() != options.queues)
    throw Violation{"queues-stay", fmt::format("{} queues are served", served.size())};
}

std::size_t Crowd::leaders_on(std::uint64_t id) {
  std::size_t led = 0;
  for (const auto& [config, groups] : node(id).replica->shared().memberships()) led += groups.led;
  return led;
}

Micros Crowd::work_us() const {
  Micros sum = 0;
  for (const auto& each : nodes_) sum += each->host.work_us();
  return sum;
}

}  // namespace warren::simulation
