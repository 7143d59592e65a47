#pragma once
// The app of a node: the shell that gives a NodeCore its store, sockets and threads. The runtime around it
// (node.h) lives on while it is stopped.

#include "cluster/transport/peers/lane_codec.h"
#include "node/broker/broker.h"
#include "node/config/config.h"
#include "node/config/settings.h"
#include "node/net/loop.h"
#include "node/app/app_identity.h"
#include "node/app/app_store.h"
#include "node/app/core/node_shell.h"
#include "node/app/maintenance.h"
#include "node/app/memory_keeper.h"
#include "node/app/metadata_group.h"
#include "node/app/resource_monitor.h"

#include <boost/asio/steady_timer.hpp>

#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace warren {
class Debts;
}
namespace warren::lifecycle {
class Member;
}
namespace warren::queue_logs {
class QueueGroups;
}

namespace warren::server {

class Balancing;
class Bridges;
class ClientPorts;
class InitialDefinitions;
class NodeCore;
struct SocketShared;

/// Owner: the loop's thread.
/// Order: start() opens the store and waits until this node knows everything that is committed; then it
/// brings the queues up, and then the listeners. stop() goes the other way round.
class App final : private NodeShell {
 public:
  App(Loop& loop, const config::Settings& settings, AppIdentity identity, Logger& log,
      std::function<void(const Error&)> on_failure);
  ~App() override;

  /// `done` comes once, perhaps at once. Errors: what the store, the definitions or a listener says; the
  /// app is then stopped, apart from `unavailable`: stop() came first.
  void start(std::function<void(Result<void>)> done);
  /// Tells clients (320), writes checkpoints, closes the store. `done` comes when all is closed.
  void stop(std::function<void()> done);
  /// See StopSequence::outlast_backlogs. Call it before stop().
  void outlast_backlogs(std::function<void()> on_renewed);
  /// The work for which stop() waits. Requires: group() is not null.
  Debts& debts();
  /// Names the work that stop() has given up, if messages may be lost by that; else empty.
  std::string given_up() const;

  /// Null until the store is open.
  MetadataGroup* group();
  const MetadataGroup* group() const;

  // ---- from other members
  void on_frame(raft::NodeId peer, transport::Lane lane, const std::shared_ptr<std::string>& frame);
  void on_peer_up(raft::NodeId peer, std::uint64_t incarnation);
  void on_peer_down(raft::NodeId peer);
  /// What depends on other members. Every 50 ms or so, alone less often.
  void tick_members();

  broker::Broker& broker();
  const broker::Broker& broker() const;
  const config::Settings& settings() const { return settings_; }
  queue_logs::QueueGroups& queue_groups() const;
  /// They were changed while the app runs.
  void settings_changed();
  ClientPorts& ports() const { return *ports_; }
  /// Opens paused ports now if the cause has ended, so that no health check passes before that.
  void review_pause();
  /// Plugins that this server has something for: rabbitmq_event_exchange makes its exchange.
  void apply_plugins(const std::vector<std::string>& enabled);
  /// A line for the log exchange, while `log.exchange` is on. From the loop's thread.
  void publish_log_line(LogLevel level, std::string line);
  /// Requires: group() is not null.
  Maintenance& maintenance() const;
  /// Requires: group() is not null.
  Balancing& balancing() const;
  /// Requires: group() is not null.
  lifecycle::Member& member() const;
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
  void random(std::span<char> into) override;
  /// Empty if the member is not known.
  std::string member_name(std::uint64_t member) const;

 private:
  // ---- NodeShell
  std::int64_t steady_us() const override;
  Millis running_ms() const override { return loop_.running_ms(); }
  Millis processor_ms() const override;
  placement::DiscSpace disc_space() const override;
  bool has_disc_alarm() const override { return resources_.monitor.disk_alarm(); }
  bool is_disc_full() const override;
  void set_timer(Millis delay, std::function<void()> work) override;
  void run_in_slices(std::string_view cause, std::function<bool()> step) override;
  void run_measured(std::string_view cause, const std::function<void()>& work) override;
  void on_tick() override;
  void prepare_for_clients(std::function<void(Result<void>)> done) override;
  Result<void> open_ports() override;
  void close_ports() override;
  std::size_t client_count() const override;
  void send_clients_away(const char* reason, std::size_t may_stay) override;
  void stop_serving() override;
  void drop_clients() override;
  void begin_background_reads() override;
  void stop_writing() override { storage_.stop_writing(); }
  void on_store_failed(const Error& why) override { stop_node_(why); }

  MemoryKeeper::Parts memory_parts();
  Result<void> make_core();
  void make_sockets();
  void make_bridges();
  void turn();

  const std::shared_ptr<const void> life_ = std::make_shared<char>();
  Loop& loop_;
  const config::Settings& settings_;
  const AppIdentity identity_;
  Logger& log_;
  std::function<void(const Error&)> stop_node_;
  AppStore storage_;  // before the core, whose queues give their pages back when they go
  std::unique_ptr<NodeCore> core_;
  std::unique_ptr<SocketShared> sockets_;
  std::unique_ptr<Bridges> bridges_;
  std::unique_ptr<ClientPorts> ports_;
  std::unique_ptr<InitialDefinitions> definitions_;  // only while the app starts
  struct {
    ResourceMonitor monitor;
    MemoryKeeper memory;
  } resources_;
  boost::asio::steady_timer timer_;
};

}  // namespace warren::server
