#pragma once
// The app of a simulated node: the shell that runs the shipped NodeCore on a simulated machine.

#include <functional>
#include <memory>

#include "node/app/core/node_core.h"
#include "node/net/running_clock.h"
#include "node/queues/contents/contents_jobs.h"
#include "tests/simulation/whole_nodes/pages.h"
#include "tests/simulation/whole_nodes/site.h"

namespace warren::simulation::whole_nodes {

class App final : private server::NodeShell {
 public:
  App(Machine& machine, server::AppIdentity identity);
  ~App() override;

  server::NodeCore& core() const { return *core_; }
  void on_frame(raft::NodeId peer, Lane lane, const std::shared_ptr<const std::string>& frame);
  void on_stream(raft::NodeId peer, bool is_up);

  Machine& machine() const { return machine_; }
  ProcessLoop& loop() { return loop_; }
  broker::Broker& broker() const { return core_->broker(); }
  server::MetadataGroup& group() const { return core_->group(); }
  queue_logs::QueueGroups& queue_groups() const { return core_->queue_groups(); }
  /// The parts of this node that a backup, a restore or a standby uses.
  broker::ContentsHost contents_host();
  server::Maintenance& maintenance() const { return core_->maintenance(); }
  lifecycle::Member& member() const { return core_->member(); }
  server::Balancing& balancing() const { return core_->balancing(); }
  /// Null while the node takes no clients.
  Client* client() const { return client_.get(); }
  /// Null until the queues run, and in a site without services.
  AppService* service() const { return service_.get(); }

  Millis wall_ms() const { return loop_.wall_ms(); }
  Millis steady_ms() const { return loop_.steady_ms(); }
  void want_turn() { loop_.want_turn(); }

 private:
  // server::NodeShell
  void random(std::span<char> into) override;
  std::int64_t steady_us() const override { return steady_ms() * 1000; }
  Millis running_ms() const override;
  Millis processor_ms() const override { return 0; }
  placement::DiscSpace disc_space() const override;
  bool has_disc_alarm() const override { return broker().alarms().is_set(machine_.name, "disk"); }
  bool is_disc_full() const override { return false; }
  void set_timer(Millis delay, std::function<void()> work) override;
  void run_in_slices(std::string_view cause, std::function<bool()> step) override;
  void run_measured(std::string_view, const std::function<void()>& work) override { work(); }
  void on_tick() override { running_.advance_to(steady_ms()); }
  void prepare_for_clients(lifecycle::Completion done) override;
  Result<void> open_ports() override;
  void close_ports() override {}
  std::size_t client_count() const override;
  void send_clients_away(const char* reason, std::size_t may_stay) override;
  void stop_serving() override { send_clients_away("shutdown", 0); }
  void drop_clients() override;
  void begin_background_reads() override;
  void stop_writing() override {}
  void on_store_failed(const Error& why) override;

  void check_queue_faults() const;

  Machine& machine_;
  const server::AppIdentity identity_;
  ProcessLoop loop_;
  mutable server::RunningClock running_;
  std::uint64_t timers_set_{0};
  std::unique_ptr<Pages> pages_;
  std::unique_ptr<server::NodeCore> core_;
  std::unique_ptr<Client> client_;
  std::unique_ptr<AppService> service_;
};

}  // namespace warren::simulation::whole_nodes
