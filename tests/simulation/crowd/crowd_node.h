#pragma once
// One node of a Crowd: the shipped broker, queue groups and replica on a FiniteHost, put together
// and driven as a real node does it.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "cluster/replica/replica_node.h"
#include "node/app/stack/broker_stack.h"
#include "node/broker/broker.h"
#include "tests/node/broker/standalone_env.h"
#include "tests/simulation/crowd/finite_host.h"

namespace warren::simulation {

class Crowd;

class CrowdNode final : public broker::StandaloneEnv, private Logger {
 public:
  CrowdNode(Crowd& crowd, std::uint64_t id);
  ~CrowdNode() override;

  void start();
  void kill();
  bool runs() const { return replica != nullptr; }
  /// Applies the changes of the catalogue that this node has not heard yet.
  void learn();
  void on_peer_up(std::uint64_t peer);
  void on_peer_down(std::uint64_t peer);
  /// Founds a group with a machine that keeps nothing. Requires: the crowd has no brokers.
  void found_bare_group(storage::GroupUid uid, const std::vector<std::uint64_t>& members);

  // broker::BrokerEnv
  Millis wall_ms() const override { return clock_.wall_ms(); }
  Millis steady_ms() const override { return clock_.steady_ms(); }
  void random(std::span<char>) override {}
  void propose(std::vector<metadata::Command> commands,
               std::function<void(std::vector<Result<void>>)> done,
               const Requester& requester) override;
  Millis dead_for_ms(std::uint64_t member) const override;
  broker::QueueStores& stores() override { return stack_.stores(); }
  void want_turn() override;
  Logger& log() override { return *this; }

  const std::uint64_t id;
  FiniteHost host;
  std::uint64_t life{0};
  bool rests{false};  ///< it is in maintenance mode
  queue_logs::QueueGroups* groups{nullptr};
  broker::Broker* broker{nullptr};  ///< null in a crowd without brokers
  std::unique_ptr<replica::ReplicaNode> replica;

 private:
  class Wire;

  bool enabled(LogLevel level, LogArea) const override;
  void write(LogLevel, LogArea, std::string_view line) override;
  void make_broker(const queue_logs::Turns& turns);
  queue_logs::CopyPlan copy_plan(const metadata::QueueDef& def) const;
  bool turn();
  /// As a timer of the event loop, which starts again when its work has run.
  void every(Micros interval, void (CrowdNode::*work)());
  void tick_replica() { replica->tick(); }
  void tick_members();
  void tick_broker();

  Crowd& crowd_;
  SimClock clock_;
  std::unique_ptr<Wire> frames_, pipes_;
  server::BrokerStack stack_;
  std::size_t heard_{0};  ///< changes of the catalogue
  std::map<std::uint64_t, bool> given_up_;
  bool wants_turn_{false};
};

}  // namespace warren::simulation
