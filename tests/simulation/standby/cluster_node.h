#pragma once
// One node of a simulated cluster: a disc, and a process with the shipped broker and replicas.

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "cluster/replica/replica_node.h"
#include "node/app/stack/broker_stack.h"
#include "node/broker/broker.h"
#include "node/queues/contents/contents_jobs.h"
#include "tests/node/broker/standalone_env.h"
#include "tests/simulation/world/disc.h"

namespace warren::simulation::sites {

class Client;
class LinkEnv;
class Site;

using Proposed = std::function<void(std::vector<Result<void>>)>;

class ClusterNode final : public broker::StandaloneEnv, private Logger {
 public:
  ClusterNode(Site& of, int number);
  ~ClusterNode() override;

  void start();
  /// With `silent`, the machine loses power, and nobody closes its sockets.
  void stop(bool silent);
  bool up() const { return broker != nullptr; }
  /// Does the work and a turn of the loop, if the node runs.
  void run(const std::function<void()>& work);
  /// The same later, unless this process has ended by then.
  void after(Micros delay, std::function<void()> work);
  broker::ContentsHost contents();
  const metadata::SiteDef& role() const { return broker->catalogue().cluster().site; }

  Millis wall_ms() const override { return clock_.wall_ms(); }
  Millis steady_ms() const override { return clock_.steady_ms(); }
  void random(std::span<char> into) override;
  void propose(std::vector<metadata::Command> commands, Proposed done, const Requester&) override;
  Millis dead_for_ms(std::uint64_t member) const override;
  broker::QueueStores& stores() override { return stack_.stores(); }
  void want_turn() override { turn_due_ = true; }
  void in_slices(std::string_view cause, std::function<bool()> step) override;
  Logger& log() override { return *this; }

  Site& site;
  const int slot;
  const raft::NodeId id;
  const std::string name;
  std::string host{name};  ///< at which the other cluster reaches the node
  std::uint64_t life{0};   ///< changes with each start and stop
  std::size_t applied{0};  ///< changes of the catalogue
  broker::Broker* broker{nullptr};
  queue_logs::QueueGroups* groups{nullptr};
  std::unique_ptr<replica::ReplicaNode> replica;
  std::unique_ptr<LinkEnv> link;
  std::unique_ptr<Client> client;

 private:
  bool enabled(LogLevel level, LogArea) const override;
  void write(LogLevel, LogArea, std::string_view line) override;
  void assemble();
  queue_logs::CopyPlan copy_plan(const metadata::QueueDef& def) const;
  void tick(unsigned count);

  Disc disc_;
  SimClock clock_;
  std::unique_ptr<replica::Transport> frames_, pipes_;
  server::BrokerStack stack_;
  bool turn_due_{false};
};

}  // namespace warren::simulation::sites
