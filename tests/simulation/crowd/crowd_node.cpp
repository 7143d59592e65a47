#include "tests/simulation/crowd/crowd_node.h"

#include <utility>

#include "cluster/membership/member_table.h"
#include "cluster/metadata/zones.h"
#include "cluster/placement/copy_places.h"
#include "tests/simulation/crowd/crowd.h"
#include "tests/simulation/turn/turn_bound.h"

namespace warren::simulation {

namespace {

void fail(const Error& why) { throw Violation{"node-works", why.text}; }

class BareMachine final : public replica::StateMachine {
 public:
  bool followers_wait() const override { return false; }
  void apply(const replica::Command&) override {}
  void checkpoint(replica::RowSink&) override {}
  std::vector<raft::Index> live() const override { return {}; }
  Result<void> restore(const replica::RowSource&, raft::Index) override { return {}; }
};

}  // namespace

/// Carries the frames of the replica, or those of the pipes, over one stream to each peer.
class CrowdNode::Wire final : public replica::Transport {
 public:
  Wire(CrowdNode& node, bool is_pipe) : node_(node), is_pipe_(is_pipe) {}

  void send(raft::NodeId to, std::string frame) override { carry(to, std::move(frame), false); }
  void send_ahead(raft::NodeId to, std::string frame) override {
    carry(to, std::move(frame), true);
  }
  std::size_t unsent_bytes(raft::NodeId to) const override {
    return node_.crowd_.node(to.value).host.unsent_from(node_.id);
  }

 private:
  void carry(raft::NodeId to, std::string frame, bool ahead) {
    CrowdNode& peer = node_.crowd_.node(to.value);
    const auto cost = static_cast<std::int64_t>(frame.size()) *
                      (is_pipe_ ? Costs::kPipeByte : Costs::kConsensusByte);
    node_.host.charge(cost);
    auto bytes = std::make_shared<const std::string>(std::move(frame));
    const auto take = [&peer, from = node_.id, is_pipe = is_pipe_, bytes, cost] {
      peer.host.charge(cost);
      is_pipe ? peer.broker->pipes().on_frame(from, *bytes)
              : peer.replica->on_frame(raft::NodeId(from), bytes);
    };
    node_.host.emit([&peer, &node = node_, life = peer.life, size = bytes->size(), ahead, take] {
      if (life == peer.life && node.crowd_.are_linked(node.id, peer.id))
        peer.host.receive(node.id, size, ahead, take);
    });
  }

  CrowdNode& node_;
  const bool is_pipe_;
};

CrowdNode::CrowdNode(Crowd& crowd, std::uint64_t id)
    : id(id),
      host(crowd.world, crowd.options.slowdown, [this] { return turn(); }),
      crowd_(crowd),
      clock_(crowd.world),
      frames_(std::make_unique<Wire>(*this, false)),
      pipes_(std::make_unique<Wire>(*this, true)) {}

CrowdNode::~CrowdNode() { kill(); }

bool CrowdNode::enabled(LogLevel level, LogArea) const {
  return crowd_.options.traces && level >= LogLevel::info;
}

void CrowdNode::write(LogLevel, LogArea, std::string_view line) {
  fmt::print("{:>9} ms  n{}: {}\n", steady_ms(), id, line);
}

void CrowdNode::start() {
  const queue_logs::Turns turns{[this] { want_turn(); },
                                [this](std::function<void()> work) { host.post(std::move(work)); }};
  ++life;
  if (crowd_.options.has_brokers) make_broker(turns);
  replica::ReplicaOptions options;
  options.self = raft::NodeId(id);
  options.incarnation = life;
  options.seed = crowd_.world.prng.next();
  options.raft.quiet = true;
  replica = std::make_unique<replica::ReplicaNode>(options, host.store, host, *frames_, clock_,
                                                   log(), turns.post, turns.want, fail);
  std::vector<raft::NodeId> others;
  for (std::uint64_t other = 1; other <= crowd_.options.nodes; ++other)
    if (other != id) others.emplace_back(other);
  replica->set_cluster(0, std::move(others));
  const auto loaded = replica->load([this](storage::GroupUid uid) {
    return groups ? groups->make_machine(uid) : std::make_unique<BareMachine>();
  });
  if (!loaded) fail(loaded.error());
  every(20'000, &CrowdNode::tick_replica);
  if (!broker) return;
  heard_ = 0;
  learn();
  if (const auto up = stack_.bring_up(*replica); !up) fail(up.error());
  broker->on_members([this] { groups->members_changed(); });
  every(50'000, &CrowdNode::tick_members);
  every(500'000, &CrowdNode::tick_broker);
}

void CrowdNode::make_broker(const queue_logs::Turns& turns) {
  const membership::Standings standings([this](raft::NodeId node) {
    return membership::observed_standing(*replica, raft::NodeId(id), node)
        .set(membership::Reason::maintenance, crowd_.node(node.value).rests);
  });
  queue_logs::QueueGroups::Links links{
      clock_,
      log(),
      turns,
      raft::NodeId(id),
      fail,
      standings,
      [this](const metadata::QueueDef& def) { return copy_plan(def); }};
  links.incarnation = life;
  broker::BrokerOptions options;
  options.self = id;
  stack_.assemble({*this, host.store, host, turns, fail},
                  std::make_unique<queue_logs::QueueGroups>(std::move(links)), options);
  broker = &stack_.broker();
  groups = &stack_.groups();
  broker->pipes().start(life, *pipes_);
}

void CrowdNode::kill() {
  ++life;
  host.crash();
  replica.reset();
  broker = nullptr;
  stack_.dismantle();
  groups = nullptr;
  host.crash();  // Their ends may have asked for turns.
  given_up_.clear();
}

void CrowdNode::found_bare_group(storage::GroupUid uid, const std::vector<std::uint64_t>& members) {
  std::vector<raft::NodeId> voters(members.begin(), members.end());
  const auto founded =
      replica->found(uid, raft::make_config(std::move(voters)), std::make_unique<BareMachine>());
  if (!founded) fail(founded.error());
}

queue_logs::CopyPlan CrowdNode::copy_plan(const metadata::QueueDef& def) const {
  queue_logs::CopyPlan plan{def.copies, {}};
  const auto& copies = broker->catalogue().queue_shares().copies();
  for (const auto& [member, listed] : broker->catalogue().members()) {
    if (!listed.holds_copies()) continue;
    const auto found = copies.find(member);
    plan.places.push_back({member, found == copies.end() ? 0 : found->second,
                           suspects(member) || crowd_.node(member).rests});
    plan.places.back().zone = metadata::zone_of(listed);
  }
  return plan;
}

// ---- the event loop -----------------------------------------------------------------------------

void CrowdNode::want_turn() {
  wants_turn_ = true;
  host.wake();
}

bool CrowdNode::turn() {
  wants_turn_ = false;
  if (!runs()) return false;
  const auto replicate = [this] {
    replica->turn();
    replica->turn();
  };
  broker ? stack_.turn(replicate) : replicate();
  if (broker) check_turn_bound(broker->work());
  return wants_turn_;
}

void CrowdNode::every(Micros interval, void (CrowdNode::*work)()) {
  crowd_.world.after(interval, [this, interval, work, was = life] {
    if (was != life) return;
    host.post([this, interval, work] {
      (this->*work)();
      every(interval, work);
    });
  });
}

void CrowdNode::tick_members() {
  constexpr Millis kGivenUpMs = 3'000;
  stack_.tick_members();
  stack_.flush_lazy();
  for (const auto& [member, listed] : broker->catalogue().members()) {
    const bool is_gone = dead_for_ms(member) >= kGivenUpMs;
    if (!std::exchange(given_up_[member], is_gone) && is_gone) broker->pipes().on_node_down(member);
  }
}

void CrowdNode::tick_broker() { stack_.tick(); }

// ---- the other nodes ----------------------------------------------------------------------------

void CrowdNode::on_peer_up(std::uint64_t peer) {
  if (!broker) return;
  broker->pipes().on_peer_up(peer);
  groups->members_changed();
}

void CrowdNode::on_peer_down(std::uint64_t peer) {
  replica->on_peer_down(raft::NodeId(peer));
  if (broker) broker->pipes().on_peer_down(peer);
}

Millis CrowdNode::dead_for_ms(std::uint64_t member) const {
  const raft::NodeId node(member);
  if (!replica->peers().suspected(node)) return 0;
  return std::max<Millis>(1, replica->peers().silence_ms(node, steady_ms()));
}

void CrowdNode::propose(std::vector<metadata::Command> commands,
                        std::function<void(std::vector<Result<void>>)> done, const Requester&) {
  crowd_.agree({std::move(commands), id, life, std::move(done)});
}

void CrowdNode::learn() {
  while (heard_ < crowd_.changes.size()) {
    const Crowd::Change& change = crowd_.changes[heard_++];
    std::vector<Result<void>> results;
    for (const metadata::Command& command : change.commands) {
      host.charge(Costs::kCommand);
      const auto applied = broker->commit(command, false);
      results.push_back(applied ? Result<void>() : applied.error());
    }
    if (change.node == id && change.life == life && change.done) change.done(std::move(results));
  }
}

}  // namespace warren::simulation
