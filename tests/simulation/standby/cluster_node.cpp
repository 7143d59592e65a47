#include "tests/simulation/standby/cluster_node.h"

#include "cluster/membership/member_table.h"
#include "cluster/placement/copy_places.h"
#include "node/queues/logs/copy_machine.h"
#include "tests/simulation/standby/link_env.h"
#include "tests/simulation/standby/site.h"
#include "tests/simulation/standby/traffic.h"
#include "tests/simulation/turn/turn_bound.h"

namespace warren::simulation::sites {
namespace {

class SendingTransport final : public replica::Transport {
 public:
  explicit SendingTransport(std::function<void(int, std::string)> send) : send_(std::move(send)) {}
  void send(raft::NodeId to, std::string frame) override {
    send_(static_cast<int>(to.value) - 1, std::move(frame));
  }
  std::size_t unsent_bytes(raft::NodeId) const override { return 0; }

 private:
  const std::function<void(int, std::string)> send_;
};

[[noreturn]] void fail_node(const Error& why) { throw Violation{"node-runs", why.text}; }

void require_success(const Result<void>& result) {
  if (!result) fail_node(result.error());
}

}  // namespace

ClusterNode::ClusterNode(Site& of, int number)
    : site(of),
      slot(number),
      id(static_cast<std::uint64_t>(number) + 1),
      name(fmt::format("{}{}", of.name, number + 1)),
      disc_(of.world, StoreKind::rows),
      clock_(of.world) {
  frames_ = std::make_unique<SendingTransport>([this](int to, std::string frame) {
    site.network.send(slot, to, std::make_shared<Packet>(Packet{std::move(frame), id, false, {}}));
  });
  pipes_ = std::make_unique<SendingTransport>(
      [this](int to, std::string frame) { site.lanes.send(slot, to, std::move(frame)); });
}

ClusterNode::~ClusterNode() = default;

void ClusterNode::start() {
  if (up()) return;
  site.world.trace("{} starts", name);
  ++life;
  require_success(disc_.open());
  assemble();
  if (site.on_start) site.on_start(*this);
  require_success(
      replica->load([this](storage::GroupUid uid) { return groups->make_machine(uid); }));
  applied = 0;
  site.apply_changes(*this, site.changes());
  require_success(stack_.bring_up(*replica));
  disc_.begin_serving([this, was = life](std::function<void()> work) {
    if (was == life) after(5, std::move(work));
  });
  broker->on_members([this] { groups->members_changed(); });
  link = std::make_unique<LinkEnv>(*this);
  run([this] { tick(0); });
}

void ClusterNode::assemble() {
  const auto post = [this](std::function<void()> work) { after(5, std::move(work)); };
  const queue_logs::Turns turns{[this] { want_turn(); }, post};
  const membership::Standings standings(
      [this](raft::NodeId node) { return membership::observed_standing(*replica, id, node); });
  const auto plan = [this](const metadata::QueueDef& def) { return copy_plan(def); };
  queue_logs::QueueGroups::Links links{clock_, log(), turns, id, fail_node, standings, plan};
  links.incarnation = life;
  broker::BrokerOptions options;
  options.self = id.value;
  options.node_name = "rabbit@" + name;
  options.cluster_name = site.name;
  stack_.assemble({*this, disc_, disc_, turns, fail_node},
                  std::make_unique<queue_logs::QueueGroups>(std::move(links)), options);
  broker = &stack_.broker();
  groups = &stack_.groups();
  broker->pipes().start(life, *pipes_);
  replica::ReplicaOptions replicas;
  replicas.self = id;
  replicas.cluster = 1;
  replicas.incarnation = life;
  replicas.seed = site.world.prng.next();
  replicas.raft.prompt_commit = replicas.raft.quiet = true;
  replicas.group.checkpoint_entries = 20 + site.world.prng.below(200);
  replicas.owns_floors = false;
  replica = std::make_unique<replica::ReplicaNode>(replicas, disc_, disc_, *frames_, clock_, log(),
                                                   post, turns.want, fail_node);
}

queue_logs::CopyPlan ClusterNode::copy_plan(const metadata::QueueDef& def) const {
  queue_logs::CopyPlan plan{def.copies, {}};
  for (const std::uint64_t member : def.replicas) plan.places.push_back({member});
  return plan;
}

void ClusterNode::stop(bool silent) {
  if (!up()) return;
  site.world.trace("{} stops", name);
  if (site.on_stop) site.on_stop(*this, silent);
  client.reset();
  link.reset();
  ++life;
  replica.reset();
  broker = nullptr;
  stack_.dismantle();
  groups = nullptr;
  disc_.crash();
  site.lanes.stopped(slot, silent);
}

void ClusterNode::run(const std::function<void()>& work) {
  if (!up()) return;
  work();
  want_turn();
  for (int turn = 0; turn < 100 && std::exchange(turn_due_, false); ++turn) {
    stack_.turn([this] { replica->turn(); });
    check_turn_bound(stack_.broker().work());
  }
}

void ClusterNode::after(Micros delay, std::function<void()> work) {
  site.world.after(delay, [this, was = life, work = std::move(work)] {
    if (was == life) run(work);
  });
}

void ClusterNode::tick(unsigned count) {
  after(20'000, [this, count] { tick(count + 1); });
  replica->tick();
  if (const Millis due = broker->next_timer(); due != 0 && due <= steady_ms())
    broker->on_time(steady_ms());
  if (role().passive()) client.reset();
  link->tick();
  if (count % 3 == 0) stack_.tick_members();
  if (count % 25 == 0) stack_.tick();
}

broker::ContentsHost ClusterNode::contents() {
  return {*replica, disc_, [this](metadata::QueueUid uid) { return broker->queues().served(uid); },
          [this](metadata::QueueUid uid) {
            return dynamic_cast<queue_logs::CopyMachine*>(replica->machine(uid));
          }};
}

void ClusterNode::random(std::span<char> into) {
  for (char& byte : into) byte = static_cast<char>(site.world.prng.next());
}

void ClusterNode::propose(std::vector<metadata::Command> commands, Proposed done,
                          const Requester&) {
  site.propose(*this, std::move(commands), std::move(done));
}

void ClusterNode::in_slices(std::string_view cause, std::function<bool()> step) {
  if (!site.defers_slices) return StandaloneEnv::in_slices(cause, std::move(step));
  after(5, [this, step = std::move(step)]() mutable {
    if (step()) in_slices({}, std::move(step));
  });
}

Millis ClusterNode::dead_for_ms(std::uint64_t member) const {
  return replica->peers().suspected(raft::NodeId(member)) ? 1 : 0;
}

bool ClusterNode::enabled(LogLevel level, LogArea) const {
  return site.world.tracing && level >= LogLevel::info;
}

void ClusterNode::write(LogLevel, LogArea, std::string_view line) {
  site.world.trace("  {}: {}", name, line);
}

}  // namespace warren::simulation::sites
