#include "node/app/app.h"

#include <sys/random.h>

#include <algorithm>
#include <chrono>
#include <ctime>

#include "base/bytes.h"
#include "base/feature_list.h"
#include "cluster/membership/readiness.h"
#include "node/app/core/node_core.h"
#include "node/app/data_repair.h"
#include "node/app/initial_definitions.h"
#include "node/bridges/bridges.h"
#include "node/broker/memory/client_rooms.h"
#include "node/broker/publish_holds.h"
#include "node/config/plugins.h"
#include "node/message/properties.h"
#include "node/net/client_ports.h"
#include "storage/disc/room.h"

namespace warren::server {

App::App(Loop& loop, const config::Settings& settings, AppIdentity identity, Logger& log,
         std::function<void(const Error&)> on_failure)
    : loop_(loop),
      settings_(settings),
      identity_(identity),
      log_(log),
      stop_node_(std::move(on_failure)),
      resources_{{settings.alarms, settings.data_dir},
                 MemoryKeeper({loop, log, settings, identity_, resources_.monitor})},
      timer_(loop.io()) {}

App::~App() = default;

MetadataGroup* App::group() { return core_ ? &core_->group() : nullptr; }
const MetadataGroup* App::group() const { return core_ ? &core_->group() : nullptr; }
broker::Broker& App::broker() { return core_->broker(); }
const broker::Broker& App::broker() const { return core_->broker(); }
queue_logs::QueueGroups& App::queue_groups() const { return core_->queue_groups(); }
Maintenance& App::maintenance() const { return core_->maintenance(); }
Balancing& App::balancing() const { return core_->balancing(); }
lifecycle::Member& App::member() const { return core_->member(); }
std::string App::member_name(std::uint64_t member) const { return core_->broker().env().member_name(member); }

// ---- settings and plugins -----------------------------------------------------------------------

namespace {

metadata::DeclareExchange own_exchange(const char* name) {
  metadata::ExchangeDef def;
  def.vhost = "/";
  def.name = name;
  def.type = "topic";
  def.internal = true;
  def.user = "rmq-internal";
  return {std::move(def)};
}

void follow_standing(ClientPorts& ports, const MetadataGroup& group) {
  ports.follow_majority(group.outvoted(), membership::own_disc_hangs(group.table()));
}

}  // namespace

MemoryKeeper::Parts App::memory_parts() {
  return {broker(), storage_, core_->group(), balancing().memory_bytes()};
}

void App::settings_changed() { resources_.memory.resize(memory_parts()); }

void App::apply_plugins(const std::vector<std::string>& enabled) {
  const auto plugins = config::with_dependencies({enabled.begin(), enabled.end()});
  if (auto open = ports_->follow_plugins(plugins); !open)
    log_.error(LogArea::general, "plugins: {}", open.error().text);
  bridges_->shovels().configure(identity_.protection.shovels, plugins.contains("rabbitmq_shovel"));
  if (broker().vhost("/") == nullptr) return;
  const auto propose = [this](metadata::Command command) {
    broker().apply(command, [this](const Result<void>& result) {
      if (!result) log_.error(LogArea::general, "plugins: {}", result.error().text);
    });
  };
  const std::string name(broker::kEventExchange);
  const bool wanted =
      std::find(enabled.begin(), enabled.end(), "rabbitmq_event_exchange") != enabled.end();
  const bool there = broker().catalogue().find_exchange("/", name) != nullptr;
  if (wanted && !there) propose(own_exchange(name.c_str()));
  if (!wanted && there) propose(metadata::DeleteExchange{"/", name, false});
  if (settings_.logs.exchange.on &&
      broker().catalogue().find_exchange("/", "amq.rabbitmq.log") == nullptr)
    propose(own_exchange("amq.rabbitmq.log"));
}

void App::publish_log_line(LogLevel level, std::string line) {
  broker::VhostRuntime* vhost = core_ ? broker().vhost("/") : nullptr;
  if (vhost == nullptr || core_->is_stopping()) return;
  const std::string key = log_level_name(level);
  amqp::BasicProperties properties;
  properties.content_type = "text/plain";
  properties.timestamp = static_cast<std::uint64_t>(loop_.wall_ms()) / 1000;
  broker().publish_internal(*vhost, "amq.rabbitmq.log", {&key, 1},
                            amqp::encode_properties(properties), line);
}

// ---- running ------------------------------------------------------------------------------------

void App::turn() {
  if (core_->is_down()) return;
  if (broker().flow().memory_may_be_short() && !resources_.monitor.memory_alarm())
    resources_.monitor.doubt_memory();
  if (resources_.monitor.is_due(loop_.steady_ms())) check_resources();
  core_->turn();
}

void App::set_timer(Millis delay, std::function<void()> work) {
  timer_.expires_after(std::chrono::milliseconds(delay));
  timer_.async_wait([&loop = loop_, work = std::move(work)](boost::system::error_code ec) {
    if (ec) return;
    loop.refresh(LoopWork::timers);
    work();
  });
}

void App::run_in_slices(std::string_view cause, std::function<bool()> step) {
  loop_.background_tasks().add(std::string(cause), std::move(step));
}

void App::run_measured(std::string_view cause, const std::function<void()>& work) {
  const LongTurns::Watch watch(loop_.long_turns(), cause);
  work();
}

void App::on_tick() {
  sockets_->tick_sessions();
  bridges_->tick();
  resources_.memory.tick(memory_parts());
  if (broker().catalogue().has_flag(Feature::growing_tables)) storage_.allow_growing_tables();
  check_resources();
  follow_standing(*ports_, *group());
}

void App::review_pause() {
  if (ports_->paused()) follow_standing(*ports_, *group());
}

void App::check_resources() {
  ResourceMonitor& monitor = resources_.monitor;
  monitor.set_client_memory(broker().clients().rooms().held_bytes(), loop_.steady_ms());
  monitor.check(loop_.steady_ms());
  resources_.memory.follow_monitor(memory_parts());
  if (storage::Room* room = storage_.room()) {
    monitor.set_disk_full(room->is_short());
    room->keep_free(monitor.disk_limit());
    group()->repair().log_budget().set_room(monitor.disk_room());
  }
  const std::uint64_t used = monitor.memory_counted(), limit = monitor.memory_limit();
  broker().flow().set_memory_room(used < limit ? limit - used : 0);
  // The queues of a RAM node take nothing of its disc.
  broker().alarms().holds().set_headroom(
      identity_.ram ? broker::Headroom() : monitor.disk_headroom(), monitor.memory_headroom());
  broker().clients().rooms().bodies().set_excess(used - std::min(used, monitor.memory_alarm_level()));
  const auto report = [this](const char* resource, bool active) {
    if (!broker().alarms().set(settings_.node_name, resource, active)) return false;
    broker().events().alarm(settings_.node_name, resource, active);
    if (active)
      log_.warning(
          LogArea::general,
          "{} resource limit alarm set on node {}. Publishers are blocked until it clears.",
          resource, settings_.node_name);
    else
      log_.warning(LogArea::general, "{} resource limit alarm cleared on node {}", resource,
                   settings_.node_name);
    return true;
  };
  const bool memory = report("memory", monitor.memory_alarm());
  const bool disk = report("disk", monitor.disk_alarm());
  if (memory || disk) broker().alarms_changed();
}

// ---- from other members -------------------------------------------------------------------------

void App::on_frame(raft::NodeId peer, transport::Lane lane,
                   const std::shared_ptr<std::string>& frame) {
  if (core_) core_->on_frame(peer, lane, frame);
}

void App::on_peer_up(raft::NodeId peer, std::uint64_t) {
  if (core_) core_->on_peer_up(peer);
}

void App::on_peer_down(raft::NodeId peer) {
  if (core_) core_->on_peer_down(peer);
}

void App::tick_members() {
  if (!core_ || core_->is_down()) return;
  bridges_->look();
  sockets_->after_pause.tick(loop_.steady_ms(), broker().catalogue().members().size() > 1);
  core_->tick_members();
}

// ---- clients, and the stop ----------------------------------------------------------------------

Result<void> App::open_ports() { return ports_->open(); }

void App::close_ports() { ports_->close(); }

std::size_t App::client_count() const { return sockets_->sessions.size() + bridges_->draining(); }

void App::send_clients_away(const char* reason, std::size_t may_stay) {
  ports_->send_away(reason, may_stay);
}

void App::stop_serving() {
  ports_->close();
  bridges_->drain();
  ports_->send_away("shutdown");
}

void App::drop_clients() {
  bridges_->close();
  std::vector<std::shared_ptr<SocketSession>> all;
  for (auto& [key, session] : sockets_->sessions) all.push_back(session);
  for (auto& session : all) session->drop("shutdown");
  for (const auto& session : all)
    if (broker::Client* client = session->client()) client->releases.finish();
}

void App::stop(std::function<void()> done) {
  if (!core_ || core_->is_down()) return done();
  core_->stop([this, done = std::move(done)] {
    if (core_->is_stopping()) storage_.close();  // an interrupted start has closed it already
    done();
  });
}

void App::outlast_backlogs(std::function<void()> on_renewed) {
  if (core_) core_->stop_sequence().outlast_backlogs(std::move(on_renewed));
}

Debts& App::debts() { return core_->stop_sequence().debts(); }

std::string App::given_up() const { return core_ ? core_->stop_sequence().given_up() : std::string(); }

// ---- the machine --------------------------------------------------------------------------------

void App::random(std::span<char> into) {
  std::size_t got = 0;
  while (got < into.size()) {
    const ssize_t n = getrandom(into.data() + got, into.size() - got, 0);
    if (n > 0) got += static_cast<std::size_t>(n);
  }
}

std::int64_t App::steady_us() const {
  const auto now = std::chrono::steady_clock::now().time_since_epoch();
  return std::chrono::duration_cast<std::chrono::microseconds>(now).count();
}

Millis App::processor_ms() const {
  timespec used{};
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
  return Millis{used.tv_sec} * 1000 + used.tv_nsec / 1'000'000;
}

placement::DiscSpace App::disc_space() const {
  constexpr std::uint64_t kUnknown = placement::DiscSpace::kUnknown;
  const std::uint64_t total = resources_.monitor.disk_total();
  const broker::Headroom headroom = resources_.monitor.disk_headroom();
  return {total == 0 ? kUnknown : total, std::min(headroom.room, kUnknown),
          std::min(headroom.deficit, kUnknown)};
}

bool App::is_disc_full() const { return storage_.room() != nullptr && storage_.room()->is_short(); }

}  // namespace warren::server
