#pragma once
// The app of a simulated node. It puts the shipped parts together as server::App does, without
// sockets and plugins.

#include <functional>
#include <memory>
#include <optional>

#include "node/app/app_identity.h"
#include "node/app/app_member.h"
#include "node/app/balancing.h"
#include "node/app/queue_placement.h"
#include "node/queues/logs/journal.h"
#include "node/queues/logs/stored_queues.h"
#include "tests/node/broker/standalone_env.h"
#include "tests/simulation/whole_nodes/site.h"

namespace warren::simulation::whole_nodes {

class App final : public broker::StandaloneEnv {
 public:
  App(Machine& machine, server::AppIdentity identity);
  ~App() override;

  /// `done` runs when the node knows all committed metadata. Errors: corruption.
  void start(lifecycle::Completion done);
  /// Writes what is pending. The app takes no further turn.
  void stop();

  void on_frame(raft::NodeId peer, Lane lane, const std::shared_ptr<const std::string>& frame);
  void on_stream(raft::NodeId peer, bool is_up);
  void tick_members();

  ProcessLoop& loop() { return loop_; }
  broker::Broker& broker() const { return *broker_; }
  server::MetadataGroup& group() const { return *group_; }
  queue_logs::QueueGroups& queue_groups() const { return *queue_groups_; }
  server::Maintenance& maintenance() const { return *maintenance_; }
  lifecycle::Member& member() const { return *member_; }
  /// Requires: Site::has_balancing.
  server::Balancing& balancing() const { return *balancing_; }
  /// Null while the node takes no clients.
  Client* client() const { return client_.get(); }

  // broker::BrokerEnv
  Millis wall_ms() const override { return loop_.wall_ms(); }
  Millis steady_ms() const override { return loop_.steady_ms(); }
  void random(std::span<char> into) override;
  void propose(std::vector<metadata::Command> commands,
               std::function<void(std::vector<Result<void>>)> done) override {
    placement_->propose(std::move(commands), std::move(done));
  }
  Millis dead_for_ms(std::uint64_t member) const override;
  bool lacks_majority() const override { return group_->without_majority_ms() > 0; }
  broker::QueueStores& stores() override { return *stores_; }
  void want_turn() override { loop_.want_turn(); }
  Logger& log() override { return machine_; }

 private:
  void make_group();
  void make_balancing();
  placement::DiscSpace disc_space() const;
  Result<void> open_group();
  void await_greetings(Millis until);
  Result<void> bring_up();
  Result<void> connect_client();
  void finish_start(const Result<void>& result);
  void on_failure(const Error& why) const;
  void turn();
  void tick();

  Machine& machine_;
  const server::AppIdentity identity_;
  ProcessLoop loop_;
  lifecycle::Completion start_done_;
  bool is_down_{false};
  // The parts are destroyed in the same order as those of server::App.
  std::unique_ptr<server::AppMember> member_;
  std::unique_ptr<server::Maintenance> maintenance_;
  std::unique_ptr<server::QueuePlacement> placement_;
  std::unique_ptr<queue_logs::Journal> journal_;
  std::unique_ptr<queue_logs::QueueGroups> queue_groups_;
  std::unique_ptr<broker::Broker> broker_;
  std::unique_ptr<queue_logs::StoredQueues> stores_;
  std::unique_ptr<server::MetadataGroup> group_;
  std::unique_ptr<server::Balancing> balancing_;
  std::unique_ptr<Client> client_;
};

}  // namespace warren::simulation::whole_nodes
