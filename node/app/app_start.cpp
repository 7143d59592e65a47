// The shell's part in the start of an app: the store, the sockets, the bridges and the definitions.

#include <sys/resource.h>

#include <algorithm>
#include <limits>
#include <utility>

#include "node/app/app.h"
#include "node/app/app_options.h"
#include "node/app/client_protocols.h"
#include "node/app/core/node_core.h"
#include "node/app/initial_definitions.h"
#include "node/app/login_backends.h"
#include "node/bridges/bridges.h"
#include "node/net/client_ports.h"

namespace warren::server {

namespace {

constexpr Millis kPauseLeast = 200;  // spans several calls of tick_members()

/// Returns how many file descriptors client sockets may use, like RabbitMQ's file descriptor alarm.
/// The rest is reserved for files and the control service.
int descriptors_for_sockets() {
  rlimit files{};
  if (getrlimit(RLIMIT_NOFILE, &files) != 0 || files.rlim_cur == RLIM_INFINITY)
    return std::numeric_limits<int>::max();
  constexpr rlim_t kLeast = 16, kMost = 300;
  const rlim_t kept = std::clamp(files.rlim_cur / 4, kLeast, kMost);
  return static_cast<int>(std::min<rlim_t>(files.rlim_cur - std::min(kept, files.rlim_cur),
                                           std::numeric_limits<int>::max()));
}

/// Rebuilds wait for plans, so the planner shares no thread with work that may block on a file.
balancing::RunInBackground planner_thread(Loop& loop) {
  const auto thread = std::make_shared<Background>(
      [&loop](std::function<void()> done) { loop.defer(std::move(done)); });
  return [thread](std::function<void()> work, std::function<void()> done) {
    thread->run([work = std::move(work), done = std::move(done)] {
      work();
      return done;
    });
  };
}

}  // namespace

void App::start(std::function<void(Result<void>)> done) {
  loop_.refresh();
  if (auto made = make_core(); !made) {
    storage_.stop_writing();
    storage_.close();
    return done(std::move(made));
  }
  resources_.memory.resize(memory_parts());
  log_.info(LogArea::general, "memory is budgeted: limit={} watermark={} max_message_size={}",
            resources_.monitor.memory_total(), resources_.monitor.memory_limit(),
            resources_.memory.sizes().max_message_size);
  make_sockets();
  make_bridges();
  loop_.on_turn([this] { turn(); });
  core_->start([this, done = std::move(done)](Result<void> result) {
    definitions_.reset();
    if (!result) storage_.close();
    if (result && identity_.serves) bridges_->open(identity_.protection.shovels.tls_options);
    done(std::move(result));
  });
}

Result<void> App::make_core() {
  const config::MemorySizes& sizes = resources_.memory.sizes();
  broker::BrokerOptions options = broker_options(settings_, identity_, sizes);
  if (auto made = add_login_backends(identity_.protection, loop_, log_, options.access.logins);
      !made)
    return made;
  const auto on_broken = [this](const Error& why) {
    loop_.post([this, life = life(), why] {
      if (!life.expired() && core_) core_->on_store_failed(why);
    });
  };
  AppStore::Links links{loop_, log_, on_broken,
                        [this](metadata::QueueUid uid) { return broker().queues().queue(uid); },
                        [this] { return has_disc_alarm(); }};
  if (auto opened = storage_.open(settings_, sizes, identity_.ram, std::move(links)); !opened)
    return opened;
  core_ = std::make_unique<NodeCore>(
      NodeCore::Links{*this, loop_, log_, settings_, identity_, store(), storage_.committer(),
                      storage_.pages()},
      resources_.memory.limits(), std::move(options), planner_thread(loop_));
  return {};
}

void App::make_sockets() {
  sockets_ = std::unique_ptr<SocketShared>(
      new SocketShared{loop_, broker(), amqp091_protocol(broker(), settings_)});
  sockets_->descriptor_max = descriptors_for_sockets();
  sockets_->strangers.set_max(
      static_cast<std::size_t>(settings_.connections.unauthenticated_connections));
  sockets_->proxy_protocol = settings_.connections.proxy_protocol;
  sockets_->tls_handshake_ms = settings_.connections.tls_handshake_timeout_ms;
  sockets_->read_max = static_cast<std::size_t>(settings_.connections.read_buffer);
  sockets_->cert_login = cert_login(settings_);
  const Millis pause =
      std::max(kPauseLeast, settings_.cluster.suspect_min_ms - settings_.cluster.peer_heartbeat_ms);
  sockets_->after_pause = PauseGuard(pause, [this](std::function<void(bool)> done) {
    constexpr Millis kCatchUpMaxMs = 3'000;
    loop_.running().stop_for(kCatchUpMaxMs);
    group()->catch_up([this, life = life(), done = std::move(done)](bool caught_up) {
      if (life.expired()) return;
      loop_.running().resume();
      done(caught_up);
    });
  });
  ports_ = std::make_unique<ClientPorts>(settings_, *sockets_, log_,
                                         client_protocols(broker(), settings_, identity_));
}

void App::make_bridges() {
  const auto lead = [this](Millis now) {
    const raft::Core* core = group()->replica().core(kMetadataGroup);
    if (core == nullptr || !core->effective() || maintenance().draining())
      return Shovels::Lead::none;
    return core->vouched_for(now) ? Shovels::Lead::confirmed : Shovels::Lead::unconfirmed;
  };
  const auto slices = [this](std::function<bool()> step) {
    broker().env().in_slices("shovels", std::move(step));
  };
  const FederationLinks::Host federation{[this] { return maintenance().draining(); },
                                         [this](std::function<bool()> step) {
                                           broker().env().in_slices("federation", std::move(step));
                                         }};
  bridges_ = std::make_unique<Bridges>(Shovels::Links{lead, slices}, federation, *sockets_);
}

void App::begin_background_reads() {
  storage_.begin_serving();
  resources_.monitor.use_reader(store().reader(), [this] { check_resources(); });
}

void App::prepare_for_clients(std::function<void(Result<void>)> done) {
  definitions_ = std::make_unique<InitialDefinitions>(
      InitialDefinitions::Links{loop_, broker(), broker().env(), log_, settings_,
                                identity_.protection.remote_definitions.get()},
      std::move(done));
  if (!identity_.confirm_role) return definitions_->start();
  identity_.confirm_role([this, life = life()] {
    if (!life.expired() && definitions_) definitions_->start();
  });
}

}  // namespace warren::server
