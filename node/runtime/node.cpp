#include "node/runtime/node.h"

#include "cluster/lifecycle/lifecycle.h"
#include "cluster/transport/sockets/encryption.h"
#include "node/config/advanced.h"
#include "node/config/plugins.h"
#include "node/net/usable_cores.h"
#include "node/net/system_clock.h"
#include "node/queues/logs/queue_groups.h"
#include "node/runtime/full_disc.h"
#include "node/runtime/advertised_addresses.h"
#include "node/runtime/connection_counts.h"
#include "node/runtime/copy_comparison.h"
#include "node/runtime/crash/crash_report.h"
#include "node/runtime/data_owner.h"
#include "node/runtime/foreign_data.h"
#include "node/runtime/inter_node_port.h"
#include "node/runtime/link_encryption.h"
#include "node/runtime/revocation_watch.h"
#include "node/runtime/rename_guard.h"
#include "node/runtime/reset_guard.h"
#include "node/runtime/service_notice.h"
#include "node/runtime/stop_limit.h"
#include "node/runtime/timeline/timeline_service.h"
#include "node/runtime/version.h"
#include "node/runtime/warning_watch.h"
#include "storage/disc/room.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/random.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <filesystem>
#include <fstream>

namespace warren::server {

namespace fs = std::filesystem;

namespace {

using Console = config::LogSink::Stream;

constexpr int kLockAttempts = 20;
constexpr std::chrono::milliseconds kLockPause{50};

/// A lone node may be asked to join any node, and the members of a cluster that lacks retired flags may be of any release.
bool may_meet_earlier_nodes(const membership::LocalState& state) {
  return state.alone() || !membership::missing_retired_flags(state.flags).empty();
}

void random_bytes(char* into, std::size_t size) {
  for (std::size_t got = 0; got < size;) {
    const ssize_t n = getrandom(into + got, size - got, 0);
    if (n > 0) got += static_cast<std::size_t>(n);
  }
}

std::uint64_t incarnation_behind(std::uint64_t last, const Clock& clock) {
  std::uint32_t chance = 0;
  random_bytes(reinterpret_cast<char*>(&chance), sizeof chance);
  return membership::next_incarnation(last, clock.wall_ms(), chance);
}

RuntimeMemory runtime_memory(Node& node) {
  RuntimeMemory memory{.log_lines = node.log().memory_bytes() + node.timeline->memory_bytes()};
  for (const transport::PeerState& peer : node.cluster().net().states()) {
    memory.unsent_entries += peer.unsent_bytes[static_cast<std::size_t>(transport::Lane::consensus)];
    memory.unsent_messages += peer.unsent_bytes[static_cast<std::size_t>(transport::Lane::queues)];
  }
  return memory;
}

}  // namespace

Node::Node(config::Config config, CallHandler call_handler, RoleCheck confirm_role)
    : config_(std::move(config)),
      settings_(config::make_settings(config_)),
      control_{call_handler, confirm_role, nullptr},
      copy_comparison_(std::make_unique<CopyComparison>(*this)),
      signals_(loop_.io()) {}

Node::~Node() {
  detach_log_from_crashes();
  if (timeline) timeline->close();
}

int Node::run() {
  (void)service_notice();  // reads the environment, which must happen before there are threads
  booting_ = true;
  std::signal(SIGPIPE, SIG_IGN);  // whoever reads the console may go, and the broker stays
  started_ = {loop_.wall_ms(), loop_.steady_ms()};
  if (auto ready = prepare(); !ready) {
    fail(ready.error());
    return exit_.code;
  }
  print_banner();
  await_signals();
  const auto notice = std::make_shared<StartNotice>(loop_.io());
  notice->go_on();
  start_app(StartMode::serve, [this, notice](const Result<void>& started) {
    booting_ = false;
    notice->end();
    loop_.long_turns().on_hold([this](const LoopHold& hold) {
      if (app_running_) log_->warning(LogArea::general, "{}", hold.describe());
    });
    if (stopping_) return;
    if (!started && !app_stops()) {
      fail(started.error());
      return loop_.stop();
    }
    write_pid_file();
    if (!started) {
      service_notice().ready();
      return log_->info(LogArea::general, "the broker was stopped while it started; start_app starts it");
    }
    forget_succession(settings_.data_dir);
    service_notice().ready();
    log_->print(Console::out, fmt::format(" completed with {} plugins.\n", running_plugins().size()));
    log_->info(LogArea::general, "Server startup complete; node {} is up", settings_.node_name);
  });
  loop_.run();
  cluster_->stop();
  if (exit_.code != 0 && exit_.code != kExitWorkGivenUp) return exit_.code;
  control_.server->stop();
  if (!settings_.keep_pid_file) {
    std::error_code ignored;
    fs::remove(settings_.pid_file, ignored);
  }
  return exit_.code;
}

Result<void> Node::prepare() {
  auto succession = succeed_rabbitmq({settings_.data_dir, settings_.definitions});
  if (!succession) return succession.error();
  if (!succession->definitions.empty()) settings_.definitions.push_back(succession->definitions);
  std::error_code ec;
  fs::create_directories(settings_.data_dir, ec);
  if (ec)
    return make_error(Errc::io, "cannot make the data directory " + settings_.data_dir + ": " + ec.message());
  const bool was_open = close_to_others(settings_.data_dir);
  storage::make_room_to_start(settings_.data_dir + "/store");
  if (!settings_.logs.path.empty())
    fs::create_directories(fs::path(settings_.logs.path).parent_path(), ec);
  const auto sizes = config::memory_sizes(settings_, read_memory_limits(settings_.alarms));
  auto log = config::LogSink::open(settings_.logs, settings_.node_name, sizes.log_queue_lines);
  if (!log) return log.error();
  log_ = std::move(*log);
  report_crashes(*log_, settings_.data_dir, settings_.logs.console.on);
  for (const auto& line : config_.warnings()) log_->warning(LogArea::general, "{}", line);
  start_io_threads(loop_, config_, *log_);
  if (was_open)
    log_->warning(LogArea::general, "other users of this host could look into {}; its mode was changed, so that only "
                                    "its owner and group can",
                  settings_.data_dir);
  if (!succession->moved_to.empty())
    log_->warning(LogArea::general, "RabbitMQ's data was moved to {}; {} is loaded instead", succession->moved_to,
                  settings_.definitions.back());

  auto port_options = load_port_options(config_.env(), settings_, *log_);
  if (!port_options) return port_options.error();
  transport::ControlServerOptions& options = *port_options;
  cookie_ = options.cookies.front();

  if (auto set_up = set_up_link_encryption(config_.env(), *log_); !set_up) return set_up;
  open_revocation_lists(config_, *log_);
  if (auto same = check_host_not_renamed(config_.env(), !settings_.definitions.empty(), *log_); !same) return same;
  if (auto loaded = load_identity(); !loaded) return loaded;
  timeline = TimelineService::open(*this);
  if (const auto crash = log_earlier_crash(settings_.data_dir, *log_))
    timeline->record(crash->wall_ms,
                     AuditLine("node_crashed").add("node", settings_.node_name).add("signal", crash->signal).subject(), false);
  control_.server = std::make_unique<transport::ControlServer>(*this, kSystemClock, *log_);
  options.identity = identity_;
  options.answers = control_.listings.account;
  options.warnings = warnings->board();
  cluster_ = std::make_unique<ClusterService>(*this);
  cluster_->open(identity_, options.cookies);
  options.modules = {cluster_->net().module()};
  options.on_cookies = [this](std::vector<transport::Cookie> cookies) {
    loop_.post([this, cookies = std::move(cookies)] {
      cookie_ = cookies.front();
      cluster_->cookies_changed(cookies);
    });
  };
  control_.server->set_members(other_member_names(state_));
  auto port = control_.server->start(std::move(options));
  if (!port) return port.error();
  cluster_->net().start(*port);  // from now on peers are dialled

  const transport::NodeEntry entry = registry_entry(settings_, *port, cookie_);
  auto registered = transport::NodeRegistration::publish(entry, transport::registry_directories());
  if (!registered) {
    if (registered.error().code == Errc::already_exists) return registered.error();
    log_->warning(LogArea::general, "the tools on this host cannot find this node without its port: {}", registered.error().text);
  } else {
    registration_ = std::move(*registered);
  }
  return {};
}

/// Who this node is and where it belongs: read, or made with the data directory.
Result<void> Node::load_identity() {
  // A tool holds it for moments only.
  auto lock = membership::StateLock::take(settings_.data_dir);
  for (int again = 0; !lock && lock.error().code == Errc::conflict && again < kLockAttempts; ++again) {
    std::this_thread::sleep_for(kLockPause);
    lock = membership::StateLock::take(settings_.data_dir);
  }
  if (!lock) return lock.error();
  state_writer_.hold(std::move(*lock));
  membership::StateFile file(settings_.data_dir);
  auto stored = file.read();
  if (!stored) return stored.error();
  if (*stored) {
    state_ = std::move(**stored);
  } else {
    state_.node_id = membership::make_id(random_bytes);
  }
  if (auto may = membership::may_use_data(release(), state_.flags, state_.release); !may)
    return make_error(may.error().code, may.error().text + " (" + settings_.data_dir + ")");
  state_.release = release().version;
  transport::expect_earlier_nodes(may_meet_earlier_nodes(state_));
  state_.incarnation = incarnation_behind(state_.incarnation, loop_);
  if (auto written = file.write(state_); !written) return written;
  identity_.node_name = settings_.node_name;
  identity_.product_version = release().version;
  identity_.node_id = state_.node_id;
  identity_.cluster_id = membership::to_hex(state_.cluster_id);
  return {};
}

void Node::write_pid_file() {
  if (settings_.pid_file.empty()) return;
  std::ofstream out(settings_.pid_file, std::ios::trunc);
  out << getpid() << "\n";
  if (!out) log_->warning(LogArea::general, "cannot write the pid file {}", settings_.pid_file);
}

void Node::print_banner() {
  const std::string files = config_.files().empty() ? "(none)" : fmt::format("{}", fmt::join(config_.files(), " "));
  log_->print(Console::out, fmt::format("\n  Warren {} (RabbitMQ {} compatible)\n\n  Node:        {}\n  Data:        {}\n"
                                        "  Logs:        {}\n  Config:      {}\n\n  Starting broker...",
                                        kVersion, compatible_version(*this), settings_.node_name, settings_.data_dir,
                                        fmt::join(log_->places(), " "), files));
}

void Node::await_signals() {
  signals_.add(SIGINT);
  signals_.add(SIGTERM);
  signals_.add(SIGHUP);
  signals_.async_wait([this](boost::system::error_code ec, int number) {
    if (ec) return;
    if (number == SIGHUP) {
      loop_.background().run([this] {
        if (auto rotated = log_->rotate(); !rotated) log_->error(LogArea::general, "{}", rotated.error().text);
        return [] {};
      });
      return await_signals();
    }
    shut_down(number == SIGINT ? "SIGINT" : "SIGTERM");
  });
}

void Node::fail(const Error& error) {
  const std::string text = with_space_advice(error, settings_.data_dir);
  if (log_) log_->error(LogArea::general, "BOOT FAILED: {}", text);
  if (log_) log_->flush();
  const std::string notice = fmt::format("\nBOOT FAILED\n===========\nError: {}\n\n", text);
  log_ ? log_->print(Console::error, notice) : void(std::fputs(notice.c_str(), stderr));
  exit_.code = error.code == Errc::invalid_argument || error.code == Errc::not_found ? 78 : 1;
  if (control_.server) control_.server->stop();
}

Result<void> Node::put_local_state(membership::LocalState state) {
  state.release = release().version;
  if (auto written = state_writer_.write(membership::StateFile(settings_.data_dir), state); !written) return written;
  state_ = std::move(state);
  control_.server->set_members(other_member_names(state_));
  transport::expect_earlier_nodes(may_meet_earlier_nodes(state_));
  identity_.node_id = state_.node_id;
  identity_.cluster_id = membership::to_hex(state_.cluster_id);
  control_.server->sessions().set_self(identity_);
  cluster_->identity_changed(identity_);
  return {};
}

void Node::put_local_state_soon(membership::LocalState state, StateWriter::Done done) {
  state_ = state;
  control_.server->set_members(other_member_names(state_));
  transport::expect_earlier_nodes(may_meet_earlier_nodes(state_));
  state_writer_.write_soon(membership::StateFile(settings_.data_dir), std::move(state), std::move(done));
}

void Node::start_app(StartMode mode, std::function<void(Result<void>)> done) {
  if (app_stops()) return done(make_error(Errc::conflict, "the broker on this node is stopping; try again"));
  if (app_running_) return done({});
  start_waiters_.push_back(std::move(done));
  if (start_waiters_.size() > 1) return;  // on its way
  if (app_) return app_started(make_error(Errc::conflict, "the broker on this node is stopping; try again"));
  prepare_and_launch(mode);
}

void Node::prepare_and_launch(StartMode mode) {
  cluster_->operations().interrupt(app_stops());
  cluster_->lifecycle().before_app([this, mode](const Result<void>& ready) {
    if (app_stops()) return app_started(make_error(Errc::unavailable, "the app was stopped while it started"));
    if (!ready) return app_started(ready);
    launch(mode);
  });
}

void Node::outrun(std::uint64_t known) {
  if (member_app() == nullptr || app_stops()) return;
  state_.incarnation = known + 1;
  app_->stop([] {});  // its start fails, and launch() hears of that
}

/// With what to do: nobody can help this node.
Error Node::only_copy_damaged(const Error& damage) const {
  return make_error(damage.code, fmt::format(
      "{}. No other node has what is stored here. Restore {} from a copy that was made while the node was stopped. To "
      "give the data up, type 'rabbitmqctl force_reset' while the node is stopped, then start it empty", damage.text,
      settings_.data_dir));
}

void Node::launch(StartMode mode) {
  if (auto kept = check_not_reset(config_, state_.alone()); !kept) return app_started(kept);
  if (started_before_) {
    // What the last app proposed must not be taken for the first proposals of this one.
    membership::LocalState next = state_;
    next.incarnation = incarnation_behind(next.incarnation, loop_);
    if (auto put = put_local_state(std::move(next)); !put) return app_started(put);
  }
  started_before_ = true;
  AppIdentity identity = identity_from(state_);
  identity.protection = config::make_protection_settings(config_);
  if (mode != StartMode::serve) identity.serves = false;
  identity.introduction = with_configured_level(*this, membership::introduction(
      state_, settings_.node_name, settings_.cluster.name, membership::founding_flags(release()), {}, {}));
  identity.disc_nodes = [this] { return membership::other_disc_nodes(state_); };
  identity.consensus = &cluster_->net().lane(transport::Lane::consensus);
  identity.reported = [this, self = identity.self](raft::NodeId node) { return cluster_->peer_status().reported_standing(node, self); };
  identity.disc_stalls = [this](std::uint64_t member) {
    const auto* brief = cluster_->peer_status().last_brief(member);
    return brief != nullptr && brief->disc_stalls;
  };
  identity.used_elsewhere = [this](std::string_view kind, std::string_view name) {
    std::uint64_t sum = 0;
    for (const std::string& other : cluster_->other_names()) sum += used_in(cluster_->peer_status().recent_brief(other), kind, name);
    return sum;
  };
  if (estimate_queue != nullptr) identity.estimate_queue = std::bind_front(estimate_queue, std::ref(*this));
  identity.ask = std::bind_front(&ClusterService::ask, cluster_.get());
  identity.runtime_memory = [this] { return runtime_memory(*this); };
  identity.listings = control_.listings.account;
  identity.confirm_role = std::bind_front(control_.confirm_role, std::ref(*this));
  identity.advertised_by = advertised_by_members(cluster_->peer_status());
  identity.queues = &cluster_->net().lane(transport::Lane::queues);
  identity.metadata = &cluster_->net().lane(transport::Lane::metadata);
  app_ = std::make_unique<App>(loop_, settings_, identity, *log_, [this](const Error& error) {
    // Fail-stop: nothing that was not synced may be confirmed, so nothing more is said at all.
    log_->error(LogArea::storage, "the store failed, the node stops at once: {}", error.text);
    log_->print(Console::error, fmt::format("the store failed: {}\n", error.text));
    log_->flush();
    std::_Exit(1);
  });
  // An app that fails to start calls from its own members.
  app_->start([this, mode, which = app_.get(), run = state_.incarnation](Result<void> result) {
    // The state file follows the catalogue; a crash in between leaves it behind.
    if (result) result = membership::may_use_data(release(), which->broker().catalogue().cluster().flags, "");
    if (result) {
      which->broker().on_members([this, which] {
        cluster_->lifecycle().roster().members_changed();
        which->queue_groups().members_changed();
      });
      cluster_->app_started();
      app_running_ = mode == StartMode::serve;
      if (app_running_) timeline->app_started();
      return cluster_->lifecycle().await_vote([this, result] { app_started(result); });
    }
    app_failed_ = true;
    loop_.post([this, mode, which, run, result] {
      drop_app(which);
      if (state_.incarnation != run && !stopping_) {  // outrun()
        cluster_->net().set_incarnation(state_.incarnation);
        if (!app_stops()) return prepare_and_launch(mode);
      }
      // What is damaged may have been acknowledged, votes too: never again under the old identity.
      const bool others = !state_.alone() && !state_.ram && !state_.taking_over;
      if (result.error().code != Errc::corruption || app_stops() || stopping_) return app_started(result);
      if (!others) return app_started(state_.alone() ? only_copy_damaged(result.error()) : result.error());
      cluster_->lifecycle().rebuild(result.error(), [this, mode](const Result<void>& rebuilt) {
        if (!rebuilt) return app_started(rebuilt);
        prepare_and_launch(mode);
      });
    });
  });
  if (!app_running_) cluster_->lifecycle().app_opened();
}

void Node::app_started(const Result<void>& result) {
  if (app_running_) {
    note_initialized(config_, *log_);
    if (auto plugins = plugins_changed(); !plugins)
      log_->error(LogArea::general, "plugins: {}", plugins.error().text);
    // Lines are logged on any thread; the exchange belongs to the loop.
    log_->set_exchange_hook([this](LogLevel level, LogArea, std::string line) {
      loop_.post([this, level, line = std::move(line)]() mutable {
        if (app_running_) app_->publish_log_line(level, std::move(line));
      });
    });
  }
  for (auto& done : std::exchange(start_waiters_, {})) done(result);
  // A stop that came before there was an app has waited for this.
  loop_.post([this] {
    if (app_ || !start_waiters_.empty()) return;
    for (auto& done : std::exchange(stop_waiters_, {})) done({});
  });
}

std::vector<std::string> Node::enabled_plugins() const {
  if (settings_.enabled_plugins) return *settings_.enabled_plugins;
  const auto names = config::read_enabled_plugins(settings_.enabled_plugins_file);
  if (!names) return {};
  return {names->begin(), names->end()};
}

Result<void> Node::set_env(const std::string& key, const std::string& value) {
  auto changed = config::with_env(config_, key, value);
  if (!changed) return changed.error();
  config_ = std::move(*changed);
  const bool plugins_file = !settings_.enabled_plugins;
  settings_ = config::make_settings(config_);
  if (plugins_file) use_plugins_file();
  app_->settings_changed();
  log_->info(LogArea::general, "{} = {} until this node stops", key, value);
  return {};
}

Result<void> Node::plugins_changed() {
  if (!app_running_) return {};
  // A file that broke since the start changes nothing.
  if (!settings_.enabled_plugins)
    if (auto read = config::read_enabled_plugins(settings_.enabled_plugins_file); !read) return read.error();
  const auto given = enabled_plugins();
  const auto needed = config::with_dependencies({given.begin(), given.end()});
  const std::vector<std::string> names(needed.begin(), needed.end());
  app_->apply_plugins(names);
  plugins_.running.clear();
  for (const auto& name : names)
    if (const auto* plugin = config::find_plugin(name); plugin != nullptr && plugin->missing.empty())
      plugins_.running.push_back(name);
  if (!plugins_.hook) return {};
  return plugins_.hook(names);
}

void Node::stop_app(std::function<void(const std::string& given_up)> done) {
  exit_.expects_tool = false;
  if (!exit_.unreported.empty()) {
    done(exit_.unreported);
    return loop_.stop();
  }
  if (!app_ && (start_waiters_.empty() || stopping_)) return done({});
  stop_waiters_.push_back(std::move(done));
  if (!app_) return cluster_->operations().interrupt(true);
  if (stop_waiters_.size() > 1) return;  // on its way
  timeline->app_stops();
  cluster_->lifecycle().vote_hand_over().start([this, which = app_.get()] {
    // It may have ended meanwhile.
    if (app_.get() == which) return end_app();
    for (auto& done : std::exchange(stop_waiters_, {})) done({});
  });
}

void Node::end_app() {
  if (app_running_ && plugins_.hook) (void)plugins_.hook({});
  plugins_.running.clear();
  app_running_ = false;
  // An operator who has set a limit relies on it.
  if (!config_.is_given("warren.stop_timeout"))
    app_->outlast_backlogs([this] {
      if (stopping_) arm_stop_limit();
    });
  app_->stop([this, which = app_.get()] {
    // The app is on the stack of whoever tells us; it goes with the next turn.
    loop_.post([this, which] {
      const std::string given_up = app_.get() == which ? which->given_up() : "";
      drop_app(which);
      for (auto& done : std::exchange(stop_waiters_, {})) done(given_up);
    });
  });
}

void Node::drop_app(const App* which) {
  if (app_.get() != which) return;
  loop_.on_turn([] {});
  cluster_->app_stopped();
  app_.reset();
  app_failed_ = false;
}

/// The process leaves its entry in the registry behind, which tells a tool how it has ended.
void Node::arm_stop_limit() {
  const Millis limit = settings_.cluster.stop_timeout_ms;
  stop_limit_ = limit_stop(limit, [this, limit] {
    log_->error(LogArea::general,
                "the node has not stopped within {} ms (warren.stop_timeout) and ends at once; the next start takes longer",
                limit);
    log_->flush();
    std::_Exit(kExitWorkGivenUp);
  });
}

void Node::shut_down(const std::string& why, bool may_be_awaited) {
  if (stopping_) return;
  stopping_ = true;
  service_notice().stopping();
  log_->info(LogArea::general, "node {} stops: {}", settings_.node_name, why);
  arm_stop_limit();
  stop_app([this, limit = settings_.cluster.stop_timeout_ms](const std::string& given_up) {
    if (!given_up.empty()) exit_.code = kExitWorkGivenUp;
    if (given_up.empty() || !exit_.expects_tool) return loop_.stop();
    constexpr Millis kToolPatienceMs = 2'000;
    exit_.unreported = given_up;
    loop_.after(std::min(kToolPatienceMs, limit / 20), [this] { loop_.stop(); });
  });
  exit_.expects_tool = may_be_awaited;
}

void Node::call(std::string method, boost::json::object args,
                std::shared_ptr<transport::CallSink> sink) {
  auto work = [this, method = std::move(method), args = std::move(args),
               sink = std::move(sink)]() mutable {
    if (sink->closed()) return;
    control_.handler(*this, method, std::move(args), sink);
    loop_.want_turn();
  };
  loop_.post([this, work = std::move(work)]() mutable {
    // After a stall, gRPC's threads need a moment to find the callers that have left.
    constexpr Millis kLookMs = 200;
    loop_.refresh();
    const Millis awake_ms = loop_.running().time_awake().value_or(kLookMs);
    app_running_ && awake_ms < kLookMs ? loop_.after(kLookMs - awake_ms, std::move(work)) : work();
  });
}

}  // namespace warren::server
