#pragma once
// The runtime of a node: identity, cookie, logs, control service, signals, and the
// app inside it, which stop_app and start_app end and begin while the runtime goes on.

#include "cluster/membership/local_state.h"
#include "cluster/transport/auth/cookie.h"
#include "cluster/transport/calls/control_server.h"
#include "cluster/transport/sockets/node_registry.h"
#include "node/app/app.h"
#include "node/config/config.h"
#include "node/config/logging/log_sink.h"
#include "node/runtime/cluster_service.h"
#include "node/runtime/listing_memory.h"
#include "node/runtime/state_writer.h"

#include <boost/asio/signal_set.hpp>

#include <map>
#include <memory>
#include <string>
#include <thread>

namespace warren::server {

class CopyComparison;
class Sampler;
class MigrationService;
class StandbyService;
class TimelineService;
class WarningWatch;

/// What of the app is started: all of it, or only the member of the cluster, without clients.
enum class StartMode : std::uint8_t { serve, member_only };

/// Owner: the main thread, which runs the loop.
class Node final : public transport::Handler {
 public:
  /// Answers a control call, on the loop's thread.
  using CallHandler = void (*)(Node& node, const std::string& method, boost::json::object args,
                               const std::shared_ptr<transport::CallSink>& sink);

  /// Does the work of AppIdentity::confirm_role.
  using RoleCheck = void (*)(Node& node, std::function<void()> done);

  Node(config::Config config, CallHandler call_handler, RoleCheck confirm_role);
  ~Node() override;

  /// Runs until stopped. Returns the process' exit code; failures are printed.
  int run();

  // ---- transport::Handler: called on a gRPC thread ----
  void call(std::string method, boost::json::object args,
            std::shared_ptr<transport::CallSink> sink) override;

  // ---- for the control methods (admin*.cpp), on the loop's thread ----
  const config::Config& config() const { return config_; }
  config::Config& config() { return config_; }
  const config::Settings& settings() const { return settings_; }
  config::LogSink& log() { return *log_; }
  Loop& loop() { return loop_; }
  ListingMemory& listings() { return control_.listings; }
  const transport::Cookie& cookie() const { return cookie_; }
  /// Changes one setting of `rabbit` until the node stops; see config::with_env. Requires: the app runs.
  Result<void> set_env(const std::string& key, const std::string& value);
  /// Identity, incarnation and cluster, as in the state file.
  const membership::LocalState& local_state() const { return state_; }
  /// Writes the state file; this node is from now on what it says.
  Result<void> put_local_state(membership::LocalState state);
  /// The same without waiting for the disc, for a node that serves. Requires: its identity and its cluster stay.
  void put_local_state_soon(membership::LocalState state, StateWriter::Done done);
  const StateWriter& state_writer() const { return state_writer_; }
  ClusterService& cluster() { return *cluster_; }
  const ClusterService& cluster() const { return *cluster_; }
  const CopyComparison& copy_comparison() const { return *copy_comparison_; }
  /// Null while the app is stopped, or serves no clients (yet).
  App* app() { return app_running_ ? app_.get() : nullptr; }
  const App* app() const { return app_running_ ? app_.get() : nullptr; }
  /// The app as a member of the cluster: also while it starts and stops.
  App* member_app() { return app_failed_ ? nullptr : app_.get(); }
  const App* member_app() const { return app_failed_ ? nullptr : app_.get(); }
  /// The app is told to stop, and has not ended yet, or the result of its stop waits for a tool.
  bool app_stops() const { return !stop_waiters_.empty() || !exit_.unreported.empty(); }
  /// True during the first start, and while a later one awaits the node's vote before it opens the plugins' ports.
  bool booting() const { return booting_ || (app_running_ && !start_waiters_.empty()); }
  Millis started_wall_ms() const { return started_.wall_ms; }
  Millis uptime_ms() const { return loop_.steady_ms() - started_.steady_ms; }
  std::uint16_t control_port() const { return control_.server ? control_.server->port() : 0; }
  /// `done` comes once, perhaps at once; it may take long while a cluster has no majority.
  void start_app(StartMode mode, std::function<void(Result<void>)> done);
  /// The other members know a later run of this node, whose data was put back since: the app begins its start again, with an
  /// incarnation above `known`. Requires: it has not finished that start.
  void outrun(std::uint64_t known);
  /// Reads the enabled_plugins file again and acts on it.
  Result<void> plugins_changed();
  /// What starts and stops services of plugins: told the enabled ones, and none while the app stops.
  /// Set once before run().
  void on_plugins(std::function<Result<void>(const std::vector<std::string>&)> hook) {
    plugins_.hook = std::move(hook);
  }
  /// The plugins that this server has something for and that are on, with what they bring along.
  const std::vector<std::string>& running_plugins() const { return plugins_.running; }
  /// Names in the enabled_plugins file, or in the variable that stands for it.
  std::vector<std::string> enabled_plugins() const;
  /// RABBITMQ_ENABLED_PLUGINS stands until `rabbitmq-plugins` has changed the list.
  void use_plugins_file() { settings_.enabled_plugins.reset(); }
  struct PluginListener {
    std::string protocol, interface;
    int port{0};
    std::string purpose;
  };
  std::vector<PluginListener> plugin_listeners;  ///< kept by the hook; for listings
  /// Does the work of AppIdentity::estimate_queue.
  void (*estimate_queue)(Node&, metadata::QueueUid, const broker::ClusterView::OnEstimate&){nullptr};
  std::shared_ptr<Sampler> sampler;              ///< while a plugin shows rates; else null
  std::shared_ptr<MigrationService> migration;   ///< set before run()
  std::shared_ptr<StandbyService> standby;       ///< set before run()
  std::unique_ptr<WarningWatch> warnings;        ///< exists before any call
  std::shared_ptr<TimelineService> timeline;     ///< exists before any call
  /// `done` gets the result of App::given_up().
  void stop_app(std::function<void(const std::string& given_up)> done);
  /// Ends the process in good order. `may_be_awaited` says that a tool may ask for the result with
  /// stop_app(). If the stop gives work up before that call, the process waits a moment for it.
  void shut_down(const std::string& why, bool may_be_awaited = false);

 private:
  Result<void> prepare();
  Result<void> load_identity();
  void prepare_and_launch(StartMode mode);
  void launch(StartMode mode);
  Error only_copy_damaged(const Error& damage) const;
  void app_started(const Result<void>& result);
  void end_app();
  void arm_stop_limit();
  void drop_app(const App* which);
  void write_pid_file();
  void print_banner();
  void await_signals();
  void fail(const Error& error);

  config::Config config_;
  config::Settings settings_;
  std::unique_ptr<config::LogSink> log_;
  std::jthread stop_limit_;  ///< while the node stops; the end of what is below counts, too
  Loop loop_;
  transport::Cookie cookie_;
  membership::LocalState state_;
  StateWriter state_writer_{loop_};
  transport::PeerIdentity identity_;
  struct {
    CallHandler handler;
    RoleCheck confirm_role;
    std::unique_ptr<transport::ControlServer> server;
    ListingMemory listings{};
  } control_;
  transport::NodeRegistration registration_;
  std::unique_ptr<CopyComparison> copy_comparison_;
  std::unique_ptr<ClusterService> cluster_;
  std::unique_ptr<App> app_;
  struct {
    std::function<Result<void>(const std::vector<std::string>&)> hook;
    std::vector<std::string> running;
  } plugins_;
  boost::asio::signal_set signals_;
  bool app_running_{false};
  bool app_failed_{false};  ///< could not start and is about to go; others may ask meanwhile, and it may lack anything
  bool started_before_{false};
  std::vector<std::function<void(Result<void>)>> start_waiters_;  ///< of the start under way
  std::vector<std::function<void(const std::string&)>> stop_waiters_;
  bool booting_{false};
  bool stopping_{false};
  struct {
    int code{0};
    bool expects_tool{false};  ///< a tool has asked for the stop, but not yet for its result
    std::string unreported;    ///< what the stop has given up, while the process waits for that tool
  } exit_;
  struct {
    Millis wall_ms{0}, steady_ms{0};
  } started_;
};

}  // namespace warren::server
