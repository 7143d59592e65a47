#pragma once
// Replica nodes with the metadata group and one queue's group, in virtual time. Host 0 leads both
// at first, and a client proposes to the queue's leader ten times a second.

#include <algorithm>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/defaults/replication.h"
#include "cluster/replica/health/health_monitor.h"
#include "cluster/replica/replica_node.h"
#include "tests/simulation/world/disc.h"
#include "tests/simulation/world/network.h"

namespace warren::simulation {

class LimpingCluster {
 public:
  static constexpr storage::GroupUid kQueue = 7;

  struct HostFaults {
    Millis sync_ms{0}, read_ms{0};
    Millis stopped_ms{0};  ///< of each 100 ms, in which the event loop handles nothing
    bool is_busy{false};   ///< the loop uses the processor during that time
  };

  explicit LimpingCluster(int size, std::uint64_t seed = 1,
                          Millis quiet_ms = defaults::kDemotionPeriodMs)
      : world_(seed) {
    std::vector<raft::NodeId> ids;
    for (int slot = 0; slot < size; ++slot) {
      ids.push_back(id(slot));
      start(hosts_.emplace_back(*this, slot), quiet_ms);
    }
    for (const storage::GroupUid uid : {kQueue, replica::kMetadataGroup}) {
      for (Host& host : hosts_)
        (void)host.node->found(uid, raft::make_config(ids), std::make_unique<Machine>(uid));
      node(0).nominate(uid);
    }
    propose();
    run(5'000);
  }

  static raft::NodeId id(int slot) { return raft::NodeId(static_cast<std::uint64_t>(slot) + 1); }
  replica::ReplicaNode& node(int slot) { return *at(slot).node; }
  HostFaults& faults(int slot) { return at(slot).faults; }
  /// Of the connections for queues and heartbeats.
  Limps& limps() { return queues_.limps; }
  void isolate(int slot, Millis ms) {
    for (Network* each : {&queues_, &metadata_})
      each->isolate(slot, static_cast<int>(hosts_.size()), ms * 1000);
  }
  void cut(int one, int other) {
    for (Network* each : {&queues_, &metadata_}) each->cut_both(one, other);
  }
  void heal() {
    queues_.heal();
    for (Host& host : hosts_) {
      host.faults = {};
      host.disc.heal();
    }
  }
  void run(Millis ms) { world_.run(world_.now() + ms * 1000); }

  /// The leader with the highest term, or -1.
  int leader(storage::GroupUid uid = kQueue) {
    int best = -1;
    for (const Host& host : hosts_)
      if (const raft::Core* core = host.node->core(uid);
          core->effective() && (best < 0 || core->term() > node(best).core(uid)->term()))
        best = host.slot;
    return best;
  }
  /// The hosts that have demoted themselves.
  std::vector<int> demoted() const {
    std::vector<int> slots;
    for (const Host& host : hosts_)
      if (host.node->health().is_demoted(id(host.slot))) slots.push_back(host.slot);
    return slots;
  }
  /// Runs for two seconds. Returns how many of the 20 proposals were committed within 10 ms.
  int count_quick_commits() {
    quick_commits_ = 0;
    run(2'000);
    return quick_commits_;
  }

  std::size_t body_bytes{8'000};  ///< with 0 the client is idle

 private:
  class Machine final : public replica::StateMachine {
   public:
    explicit Machine(storage::GroupUid uid) : uid_(uid) {}
    void apply(const replica::Command&) override {}
    void checkpoint(replica::RowSink&) override {}
    std::vector<raft::Index> live() const override { return {}; }
    Result<void> restore(const replica::RowSource&, raft::Index) override { return {}; }
    void on_leadership(const replica::Leadership&) override {}
    bool followers_wait() const override { return uid_ != kQueue; }

   private:
    storage::GroupUid uid_;
  };

  class Wire final : public replica::Transport {
   public:
    Wire(Network& network, int slot, Wire* metadata)
        : network_(network), slot_(slot), metadata_(metadata) {}
    void send(raft::NodeId to, std::string frame) override {
      network_.send(slot_, static_cast<int>(to.value) - 1,
                    std::make_shared<Packet>(Packet{std::move(frame), id(slot_), false, {}}));
    }
    Transport& for_metadata() override { return metadata_ != nullptr ? *metadata_ : *this; }
    std::size_t unsent_bytes(raft::NodeId) const override { return 0; }

   private:
    Network& network_;
    int slot_;
    Wire* metadata_;
  };

  struct Host {
    Host(LimpingCluster& all, int slot)
        : slot(slot),
          disc(all.world_, StoreKind::rows),
          metadata(all.metadata_, slot, nullptr),
          wire(all.queues_, slot, &metadata) {}
    int slot;
    Disc disc;
    Wire metadata, wire;
    HostFaults faults;
    bool wants_turn{false};
    std::unique_ptr<replica::ReplicaNode> node;
  };

  Host& at(int slot) { return hosts_[static_cast<std::size_t>(slot)]; }

  void start(Host& host, Millis quiet_ms) {
    replica::ReplicaOptions options;
    options.self = id(host.slot);
    options.seed = world_.prng.next();
    options.raft.quiet = options.raft.prompt_commit = true;
    options.health = {quiet_ms, [this, &host] { return host.faults.is_busy ? world_.now_ms() : 0; },
                      [&host] { return host.faults.read_ms; }};
    (void)host.disc.open();
    host.node = std::make_unique<replica::ReplicaNode>(
        options, host.disc, host.disc, host.wire, clock_, log_,
        [this, &host](std::function<void()> work) { post(host, std::move(work)); },
        [&host] { host.wants_turn = true; },
        [](const Error& error) {
          throw Violation{"node-runs", error.text};
        });
    (void)host.node->load({});
    tick(host);
  }

  /// Runs `work` as soon as the host's event loop runs.
  void post(Host& host, std::function<void()> work) {
    const Micros wait = host.faults.stopped_ms * 1000 - world_.now() % 100'000;
    world_.after(std::max<Micros>(wait, 0), [&host, work = std::move(work)] {
      work();
      for (int turns = 0; turns < 100 && std::exchange(host.wants_turn, false); ++turns)
        host.node->turn();
    });
  }

  void tick(Host& host) {
    post(host, [this, &host] {
      if (host.faults.sync_ms != 0) host.disc.slow_down(host.faults.sync_ms * 1000);
      host.node->tick();
      world_.after(20'000, [this, &host] { tick(host); });
    });
  }

  void propose() {
    world_.after(100'000, [this] { propose(); });
    const int slot = leader();
    if (slot < 0 || body_bytes == 0) return;
    post(at(slot), [this, slot, since = world_.now_ms()] {
      node(slot).propose(kQueue, node(slot).core(kQueue)->term(),
                         {raft::Slice::of(std::string(body_bytes, 'x'))},
                         [this, since](const Result<raft::Index>& index) {
                           if (index && world_.now_ms() - since <= 10) ++quick_commits_;
                         });
    });
  }

  Network::Deliver deliverer() {
    return [this](int to, const std::shared_ptr<const Packet>& packet) {
      post(at(to), [this, to, packet] {
        node(to).on_frame(packet->sender, {packet, &packet->bytes});
      });
    };
  }

  World world_;
  SimClock clock_{world_};
  NullLogger log_;
  Network queues_{world_, deliverer()}, metadata_{world_, deliverer()};
  int quick_commits_{0};
  std::deque<Host> hosts_;
};

}  // namespace warren::simulation
