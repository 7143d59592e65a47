#include "node/app/app.h"

#include <sys/random.h>

#include <algorithm>
#include <chrono>

#include "base/bytes.h"
#include "cluster/replica/frame_filler.h"
#include "node/app/balancing.h"
#include "node/app/data_repair.h"
#include "node/app/initial_definitions.h"
#include "node/app/maintenance.h"
#include "node/app/queue_placement.h"
#include "node/bridges/bridges.h"
#include "node/broker/memory/client_rooms.h"
#include "node/broker/owners/local_owners.h"
#include "node/broker/publish_holds.h"
#include "node/config/plugins.h"
#include "node/message/properties.h"
#include "node/net/client_ports.h"
#include "node/queues/logs/journal.h"
#include "node/queues/logs/stored_queues.h"
#include "node/queues/references/body_links.h"
#include "storage/disc/room.h"

namespace warren::server {

namespace {

constexpr std::chrono::milliseconds kTick{500};
constexpr std::chrono::milliseconds kLazyDelay{20};
constexpr Millis kTimerMax = 24 * 3600 * 1000;
constexpr int kLetterTicks = 6;  // ticks (0.5 s) to wait for dead letters to arrive
constexpr int kStopTicks = 10;   // ticks (0.5 s) to wait for connection.close-ok

}  // namespace

App::App(Loop& loop, const config::Settings& settings, AppIdentity identity, Logger& log,
         std::function<void(const Error&)> on_failure)
    : loop_(loop),
      settings_(settings),
      identity_(identity),
      log_(log),
      on_failure_([this](const Error& why) { store_failed(why); }),
      stop_node_(std::move(on_failure)),
      resources_{{settings.alarms, settings.data_dir},
                 MemoryKeeper({loop, log, settings, identity_, resources_.monitor})},
      ticker_(loop.io()),
      timer_(loop.io()),
      lazy_timer_(loop.io()) {}

App::~App() = default;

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

void follow_flags(ClientPorts& ports, const broker::Broker& broker) {
  ports.follow_feature_flags(
      [&broker](Feature flag) { return broker.catalogue().has_flag(flag); });
}

}  // namespace

MemoryKeeper::Parts App::memory_parts() {
  return {*broker_, storage_, group_.get(), balancing_ ? balancing_->memory_bytes() : 0};
}

void App::settings_changed() { resources_.memory.resize(memory_parts()); }

void App::apply_plugins(const std::vector<std::string>& enabled) {
  const auto plugins = config::with_dependencies({enabled.begin(), enabled.end()});
  follow_flags(*ports_, *broker_);
  if (auto open = ports_->follow_plugins(plugins); !open)
    log_.error(LogArea::general, "plugins: {}", open.error().text);
  bridges_->shovels().configure(identity_.protection.shovels, plugins.contains("rabbitmq_shovel"));
  if (broker_->vhost("/") == nullptr) return;
  const auto propose = [this](metadata::Command command) {
    broker_->apply(command, [this](const Result<void>& result) {
      if (!result) log_.error(LogArea::general, "plugins: {}", result.error().text);
    });
  };
  const std::string name(broker::kEventExchange);
  const bool wanted =
      std::find(enabled.begin(), enabled.end(), "rabbitmq_event_exchange") != enabled.end();
  const bool there = broker_->catalogue().find_exchange("/", name) != nullptr;
  if (wanted && !there) propose(own_exchange(name.c_str()));
  if (!wanted && there) propose(metadata::DeleteExchange{"/", name, false});
  if (settings_.logs.exchange.on &&
      broker_->catalogue().find_exchange("/", "amq.rabbitmq.log") == nullptr)
    propose(own_exchange("amq.rabbitmq.log"));
}

void App::publish_log_line(LogLevel level, std::string line) {
  broker::VhostRuntime* vhost = broker_ ? broker_->vhost("/") : nullptr;
  if (vhost == nullptr || stopping_) return;
  const std::string key = log_level_name(level);
  amqp::BasicProperties properties;
  properties.content_type = "text/plain";
  properties.timestamp = static_cast<std::uint64_t>(wall_ms()) / 1000;
  broker_->publish_internal(*vhost, "amq.rabbitmq.log", {&key, 1},
                            amqp::encode_properties(properties), line);
}

// ---- running ------------------------------------------------------------------------------------

void App::turn() {
  if (down_) return;
  if (broker_->flow().memory_may_be_short() && !resources_.monitor.memory_alarm())
    resources_.monitor.doubt_memory();
  if (resources_.monitor.is_due(loop_.steady_ms())) check_resources();
  broker_->end_turn();
  queue_groups_->before_turn();
  group_->turn();
  queue_groups_->after_turn();
  journal_->flush();
  if ((journal_->lazy_waiting() || queue_groups_->lazy_waiting()) && !lazy_armed_) {
    lazy_armed_ = true;
    lazy_timer_.expires_after(kLazyDelay);
    lazy_timer_.async_wait([this](boost::system::error_code ec) {
      if (ec) return;  // cancelled, perhaps because the app is gone
      lazy_armed_ = false;
      if (down_) return;
      journal_->flush_lazy();
      queue_groups_->flush_lazy();
    });
  }
  arm_timer();
  if (stopping_ && may_finish_stop())
    loop_.post([this, life = life()] {
      if (!life.expired()) finish_stop();
    });
}

std::int64_t App::steady_us() const {
  const auto now = std::chrono::steady_clock::now().time_since_epoch();
  return std::chrono::duration_cast<std::chrono::microseconds>(now).count();
}

void App::in_slices(std::string_view cause, std::function<bool()> step) {
  loop_.background_tasks().add(std::string(cause), [this, life = life(), step = std::move(step)] {
    return !life.expired() && !down_ && step();
  });
}

void App::arm_timer() {
  const Millis next = broker_->next_timer();
  if (next == timer_at_ || next == 0) return;
  timer_at_ = next;
  // A policy may name any number; the timer's nanoseconds must not overflow.
  const Millis wait = std::clamp<Millis>(next - loop_.steady_ms() + 4, 1, kTimerMax);
  timer_.expires_after(std::chrono::milliseconds(wait));
  timer_.async_wait([this](boost::system::error_code ec) {
    if (ec || down_) return;
    timer_at_ = 0;
    loop_.refresh();
    broker_->on_time(loop_.steady_ms());
    loop_.want_turn();
  });
}

void App::tick() {
  ticker_.expires_after(kTick);
  ticker_.async_wait([this](boost::system::error_code ec) {
    if (ec || down_) return;
    const LongTurns::Watch watch(loop_.long_turns(), "tick");
    loop_.refresh();
    std::vector<std::shared_ptr<SocketSession>> all;
    for (auto& [key, session] : sockets_->sessions) all.push_back(session);
    for (auto& session : all) session->tick();
    bridges_->tick();
    resources_.memory.tick(memory_parts());
    check_resources();
    ports_->follow_majority(group_->outvoted(),
                            !group_->standings().can(identity_.self, membership::Ability::write));
    follow_flags(*ports_, *broker_);
    broker_->queues().relieve_memory();
    broker_->tick();
    queue_groups_->reconcile();
    group_->repair().tick();
    if (group_ && !stopping_) balancing_->tick();
    maintenance_->tick();
    journal_->flush_lazy();
    if (stopping_ && (++stop_ticks_ >= kStopTicks || may_finish_stop())) return finish_stop();
    tick();
  });
}

void App::write_checkpoints() {
  if (stopping_) return;
  const LongTurns::Watch watch(loop_.long_turns(), "checkpoints");
  journal_->write_checkpoints();
  auto both = std::make_shared<int>(2);
  const auto done = [this, both] {
    if (--*both == 0) store().floors_current();
  };
  group_->replica().write_checkpoints(done);
  journal_->when_durable(done);
  loop_.want_turn();
}

void App::check_resources() {
  ResourceMonitor& monitor = resources_.monitor;
  monitor.set_client_memory(broker_->clients().rooms().held_bytes(), loop_.steady_ms());
  monitor.check(loop_.steady_ms());
  resources_.memory.follow_monitor(memory_parts());
  if (storage::Room* room = storage_.room()) {
    monitor.set_disk_full(room->is_short());
    room->keep_free(monitor.disk_limit());
    if (group_) group_->repair().log_budget().set_room(monitor.disk_room());
  }
  const std::uint64_t used = monitor.memory_counted(), limit = monitor.memory_limit();
  broker_->flow().set_memory_room(used < limit ? limit - used : 0);
  // The queues of a RAM node take nothing of its disc.
  broker_->alarms().holds().set_headroom(
      identity_.ram ? broker::Headroom() : monitor.disk_headroom(), monitor.memory_headroom());
  broker_->clients().rooms().bodies().set_excess(used - std::min(used, monitor.memory_alarm_level()));
  const auto report = [this](const char* resource, bool active) {
    if (!broker_->alarms().set(settings_.node_name, resource, active)) return false;
    broker_->events().alarm(settings_.node_name, resource, active);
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
  if (memory || disk) broker_->alarms_changed();
}

// ---- from other members
// --------------------------------------------------------------------------

void App::on_frame(raft::NodeId peer, transport::Lane lane,
                   const std::shared_ptr<std::string>& frame) {
  using references::Traffic;
  if (!group_ || down_) return;
  if (lane == transport::Lane::metadata) return group_->on_frame_metadata(peer, *frame);
  // Heartbeats and the metadata group never wait behind a frame that lacks a body.
  if ((lane == transport::Lane::heartbeats && !references::kind_of(*frame)) ||
      (lane == transport::Lane::consensus && replica::is_metadata_frame(*frame)))
    return group_->on_frame_consensus(peer, frame);
  const Traffic traffic = lane == transport::Lane::queues ? Traffic::pipes : Traffic::replication;
  group_->body_links().on_frame(peer, traffic, frame);
}

void App::on_pipe_frame(raft::NodeId peer, const std::string* frame) {
  // The positions that this node's consumers hold may be other messages on the new leaders.
  if (group_->guard().is_abandoned()) return;
  broker_->pipes().on_frame(peer.value, frame != nullptr ? *frame : std::string_view());
}

void App::on_peer_up(raft::NodeId peer, std::uint64_t) {
  if (!group_ || down_) return;
  group_->on_peer_up(peer);
  broker_->clients().owners().silent_members.on_connected(peer.value);
  broker_->pipes().on_peer_up(peer.value);
  queue_groups_->members_changed();  // the peer's queue copies may vote again
}

void App::on_peer_down(raft::NodeId peer) {
  if (!group_ || down_) return;
  group_->on_peer_down(peer);
  broker_->pipes().on_peer_down(peer.value);
}

void App::on_node_down(raft::NodeId peer, bool process_ended) {
  if (!broker_ || down_) return;
  broker_->pipes().on_node_down(peer.value, process_ended);
  if (process_ended) {
    broker_->clients().owners().silent_members.on_process_ended(peer.value);
    broker_->clients().owners().peer_queues.begin_sweep(peer.value);
  }
  loop_.want_turn();
}

void App::tick_members() {
  if (!broker_ || down_) return;
  bridges_->look();
  queue_groups_->tick();
  const bool in_cluster = broker_->catalogue().members().size() > 1;
  sockets_->after_pause.tick(loop_.steady_ms(), in_cluster);
  if (!in_cluster) return;
  maintenance_->look_at_dead_letters();
  broker_->pipes().tick();
  broker_->queues().tick_leaderships();
  loop_.want_turn();
}

// ---- stop ---------------------------------------------------------------------------------------

void App::stop(std::function<void()> done) {
  if (start_done_) started(make_error(Errc::unavailable, "the app was stopped while it started"));
  if (down_) return done();
  stopped_ = std::move(done);
  stopping_ = true;
  maintenance_->app_stops();
  broker_->queues().dead_letters().hold_back_all();
  if (group_) queue_groups_->hand_leaders_over();  // so that no peer waits for a timeout
  ports_->close();
  if (bridges_) bridges_->close();
  ports_->send_away("shutdown");
  loop_.want_turn();
}

/// Once a queue has released a message, its dead letter exists only in this process. The dead
/// letter first waits until the release is logged, and then for the target queue. The stop waits
/// for both, and for messages without confirms unless their queues are known to be unavailable.
bool App::may_finish_stop() {
  if (!sockets_->sessions.empty()) return false;
  const auto& unconfirmed = broker_->alarms().holds().unconfirmed().counts();
  const bool all_arrived = unconfirmed.unanswered == unconfirmed.waiting &&
                           queue_groups_->bytes_in_flight() == 0 &&
                           broker_->queues().dead_letters().under_way() == 0;
  return all_arrived || stop_ticks_ >= kLetterTicks;
}

void App::finish_stop() {
  if (!stopped_ || down_) return;  // a turn and a tick may both call this
  if (const std::size_t letters = broker_->queues().dead_letters().under_way(); letters != 0)
    log_.warning(LogArea::queue,
                 "this node stops while {} dead letters or delayed messages have no answer from "
                 "their queues; "
                 "dead letters that are sent at most once may be lost",
                 letters);
  if (const auto left = broker_->alarms().holds().unconfirmed().counts().unanswered; left != 0)
    log_.warning(LogArea::queue,
                 "this node stops while {} messages without confirms wait for their queues; "
                 "they may be lost",
                 left);
  ticker_.cancel();
  timer_.cancel();
  lazy_timer_.cancel();
  std::vector<std::shared_ptr<SocketSession>> all;
  for (auto& [key, session] : sockets_->sessions) all.push_back(session);
  for (auto& session : all) session->drop("shutdown");
  broker_->access().logins().stop();
  broker_->end_turn();
  queue_groups_->flush_before_stop();
  group_->turn(true);
  journal_->write_checkpoints();
  journal_->flush_lazy();
  down_ = true;
  group_->stop();
  storage_.stop_writing();
  // The completions of the last write batches are still being posted to this thread. The app must
  // not be destroyed before they have run.
  if (!journal_->waiting()) return close_store();
  journal_->on_progress([this] {
    if (!journal_->waiting()) close_store();
  });
}

/// Requires: down_ is set, and the journal has no writes in flight.
void App::close_store() {
  loop_.post([this] {
    storage_.close();
    auto done = std::move(stopped_);
    stopped_ = nullptr;
    done();
  });
}

// ---- broker::BrokerEnv --------------------------------------------------------------------------

void App::random(std::span<char> into) {
  std::size_t got = 0;
  while (got < into.size()) {
    const ssize_t n = getrandom(into.data() + got, into.size() - got, 0);
    if (n > 0) got += static_cast<std::size_t>(n);
  }
}

void App::propose(std::vector<metadata::Command> commands,
                  std::function<void(std::vector<Result<void>>)> done) {
  placement_->propose(std::move(commands), std::move(done));
}

broker::QueueStores& App::stores() { return *stores_; }

std::string App::member_name(std::uint64_t member) const {
  const auto* found = broker_->catalogue().find_member(member);
  return found == nullptr ? std::string() : found->name;
}

}  // namespace warren::server
