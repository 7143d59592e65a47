#pragma once
// The app of a node (architecture §3): store, journal, broker and listeners, started and stopped as
// one. The runtime around it (node.h) lives on while it is stopped.

#include "cluster/transport/peers/lane_codec.h"
#include "node/broker/broker.h"
#include "node/config/config.h"
#include "node/config/settings.h"
#include "node/net/loop.h"
#include "node/app/app_identity.h"
#include "node/app/app_store.h"
#include "node/app/maintenance.h"
#include "node/app/memory_keeper.h"
#include "node/app/metadata_group.h"
#include "node/app/resource_monitor.h"

#include <boost/asio/steady_timer.hpp>

#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace warren::queue_logs {
class Journal;
class QueueGroups;
class StoredQueues;
}  // namespace warren::queue_logs

namespace warren::server {

class Balancing;
class Bridges;
class ClientPorts;
class InitialDefinitions;
class QueuePlacement;
struct SocketShared;

/// Owner: the loop's thread.
/// Order: start() opens the store and waits until this node knows everything that is committed; then it
/// brings the queues up, and then the listeners. stop() goes the other way round.
class App final : public broker::BrokerEnv {
 public:
  App(Loop& loop, const config::Settings& settings, AppIdentity identity, Logger& log,
      std::function<void(const Error&)> on_failure);
  ~App() override;

  /// `done` comes once, perhaps at once. Errors: what the store, the definitions or a listener says; the
  /// app is then stopped, apart from `unavailable`: stop() came first.
  void start(std::function<void(Result<void>)> done);
  /// Tells clients (320), writes checkpoints, closes the store. `done` comes when all is closed.
  void stop(std::function<void()> done);

  /// Null until the store is open.
  MetadataGroup* group() { return group_.get(); }
  const MetadataGroup* group() const { return group_.get(); }

  // ---- from other members
  void on_frame(raft::NodeId peer, transport::Lane lane, const std::shared_ptr<std::string>& frame);
  void on_peer_up(raft::NodeId peer, std::uint64_t incarnation);
  void on_peer_down(raft::NodeId peer);
  /// The peer is held for dead: its consumers here go, what it held returns.
  void on_node_down(raft::NodeId peer, bool process_ended = false);
  /// What depends on other members. Every 50 ms or so, alone less often.
  void tick_members();

  broker::Broker& broker() { return *broker_; }
  const broker::Broker& broker() const { return *broker_; }
  const config::Settings& settings() const { return settings_; }
  queue_logs::QueueGroups& queue_groups() const { return *queue_groups_; }
  /// They were changed while the app runs.
  void settings_changed();
  ClientPorts& ports() const { return *ports_; }
  /// Plugins that this server has something for: rabbitmq_event_exchange makes its exchange.
  void apply_plugins(const std::vector<std::string>& enabled);
  /// A line for the log exchange, while `log.exchange` is on. From the loop's thread.
  void publish_log_line(LogLevel level, std::string line);
  /// Requires: group() is not null.
  Maintenance& maintenance() const { return *maintenance_; }
  /// Requires: group() is not null.
  Balancing& balancing() const { return *balancing_; }
  /// Expires with this app: for work that goes on between turns.
  std::weak_ptr<const void> life() const { return life_; }
  ResourceMonitor& monitor() { return resources_.monitor; }
  const MemoryKeeper& memory() const { return resources_.memory; }
  /// Brings the accounts of broker().memory() up to date.
  void measure_memory() { resources_.memory.measure(memory_parts()); }
  Bridges& bridges() { return *bridges_; }
  /// Reads what is due and raises or clears the alarms.
  void check_resources();
  storage::Store& store() { return storage_.store(); }
  const storage::Committer& committer() const { return storage_.committer(); }

  // ---- broker::BrokerEnv ----
  Millis wall_ms() const override { return loop_.wall_ms(); }
  Millis steady_ms() const override { return loop_.steady_ms(); }
  void random(std::span<char> into) override;
  void propose(std::vector<metadata::Command> commands,
               std::function<void(std::vector<Result<void>>)> done) override;
  bool may_be_behind() const override { return group_->may_be_behind(); }
  void catch_up(std::function<void(bool)> done) override { group_->catch_up(std::move(done)); }
  broker::QueueStores& stores() override;
  std::string member_name(std::uint64_t member) const override;
  void want_turn() override { loop_.want_turn(); }
  void in_slices(std::string_view cause, std::function<bool()> step) override;
  Logger& log() override { return log_; }

 private:
  Millis dead_for_ms(std::uint64_t member) const override {
    const raft::NodeId node(member);
    const auto& peers = group_->replica().peers();
    return peers.suspected(node) ? std::max<Millis>(1, peers.silence_ms(node, loop_.steady_ms())) : 0;
  }
  std::uint64_t used_elsewhere(std::string_view kind, std::string_view name) const override {
    return identity_.used_elsewhere ? identity_.used_elsewhere(kind, name) : 0;
  }
  bool disc_stalls(std::uint64_t member) const override {
    return identity_.disc_stalls && identity_.disc_stalls(member);
  }
  Millis running_ms() const override { return loop_.running_ms(); }
  bool lacks_majority() const override { return group_->without_majority_ms() > 0; }
  metadata::Freshness freshness() const override { return group_->gate().freshness(); }
  void await_freshness(std::function<void()> again) override { group_->gate().await(std::move(again)); }
  std::int64_t steady_us() const override;
  MemoryKeeper::Parts memory_parts();
  std::unique_ptr<Balancing> make_balancing();
  Result<void> open_group();
  void on_pipe_frame(raft::NodeId peer, const std::string* frame);
  void greet_peers();
  void await_greetings(Millis until);
  void come_up();
  Result<void> bring_up();
  /// Before queues come up: a founder enters its cluster with the feature flags, as queues are made as those say, and
  /// durable queues that only this node's journal has get groups, when the cluster knows such.
  void complete_catalogue(std::function<void(Result<void>)> done);
  Result<void> adopt_logs();
  /// The end of start().
  void started(Result<void> result);
  void store_failed(const Error& why);
  void turn();
  void tick();
  void arm_timer();
  bool may_finish_stop();
  void finish_stop();
  void close_store();
  void write_checkpoints();

  const std::shared_ptr<const void> life_ = std::make_shared<char>();
  Loop& loop_;
  const config::Settings& settings_;
  const AppIdentity identity_;
  Logger& log_;
  std::function<void(const Error&)> on_failure_;  ///< store_failed, for those who write and read
  std::function<void(const Error&)> stop_node_;
  // Made after the group, but destroyed after it, too: its last answers reach them.
  std::unique_ptr<Maintenance> maintenance_;
  std::unique_ptr<QueuePlacement> placement_;
  AppStore storage_;  // before the broker, whose queues give their pages back when they go
  std::unique_ptr<queue_logs::Journal> journal_;
  // Before the groups, whose machines tell it of leaders, and before the broker, whose queues share their ledgers: a
  // ledger uses its options and memory budget to the end.
  std::unique_ptr<queue_logs::QueueGroups> queue_groups_;
  std::unique_ptr<broker::Broker> broker_;
  std::unique_ptr<queue_logs::StoredQueues> stores_;
  std::unique_ptr<MetadataGroup> group_;
  std::unique_ptr<Balancing> balancing_;
  std::unique_ptr<SocketShared> sockets_;
  std::unique_ptr<Bridges> bridges_;
  std::unique_ptr<ClientPorts> ports_;
  std::unique_ptr<InitialDefinitions> definitions_;  // only while the app starts
  struct {
    ResourceMonitor monitor;
    MemoryKeeper memory;
  } resources_;
  boost::asio::steady_timer ticker_;
  boost::asio::steady_timer timer_;
  boost::asio::steady_timer lazy_timer_;
  Millis timer_at_{0};
  bool lazy_armed_{false};
  bool stopping_{false};
  bool down_{false};  // the committer has stopped: nothing may be written any more
  bool given_up_{false};  // the start has failed
  int stop_ticks_{0};
  std::function<void(Result<void>)> start_done_;
  std::function<void()> stopped_;
};

}  // namespace warren::server
