#include "node/app/app.h"

#include "base/bytes.h"
#include "base/free_pages.h"
#include "cluster/membership/advice.h"
#include "cluster/replica/takeover.h"
#include "node/message/properties.h"
#include "node/app/client_protocols.h"
#include "node/broker/definitions/without_effect.h"
#include "cluster/placement/copy_places.h"
#include "node/net/client_ports.h"
#include "node/app/data_repair.h"
#include "node/app/definitions_path.h"
#include "node/app/leader_balancer.h"
#include "node/bridges/shovels.h"

#include <sys/random.h>
#include <sys/resource.h>

#include <algorithm>
#include <chrono>
#include <limits>

namespace warren::server {

namespace {

constexpr std::chrono::milliseconds kTick{500};
constexpr std::chrono::milliseconds kLazyDelay{20};
constexpr Millis kTimerMax = 24 * 3600 * 1000;
constexpr Millis kPauseLeast = 200;  // some calls of tick_members()
constexpr int kLetterTicks = 6;  // half seconds that dead letters get to arrive
constexpr int kStopTicks = 10;  // half seconds that clients get to answer connection.close

}  // namespace

App::App(Loop& loop, const config::Settings& settings, AppIdentity identity, Logger& log,
         std::function<void(const Error&)> on_failure)
    : loop_(loop),
      settings_(settings),
      identity_(identity),
      log_(log),
      on_failure_([this](const Error& why) { store_failed(why); }),
      stop_node_(std::move(on_failure)),
      leader_balancer_(std::make_unique<LeaderBalancer>(*this, loop, identity.is_cut)),
      monitor_(settings.alarms, settings.data_dir),
      ticker_(loop.io()),
      timer_(loop.io()),
      lazy_timer_(loop.io()) {}

App::~App() = default;

namespace {

/// RabbitMQ's file descriptor alarm: the rest is kept for files and the control service.
int descriptors_for_sockets() {
  rlimit files{};
  if (getrlimit(RLIMIT_NOFILE, &files) != 0 || files.rlim_cur == RLIM_INFINITY) return std::numeric_limits<int>::max();
  constexpr rlim_t kLeast = 16, kMost = 300;
  const rlim_t kept = std::clamp(files.rlim_cur / 4, kLeast, kMost);
  return static_cast<int>(std::min<rlim_t>(files.rlim_cur - std::min(kept, files.rlim_cur), std::numeric_limits<int>::max()));
}

}  // namespace

// ---- start --------------------------------------------------------------------------------------

void App::start(std::function<void(Result<void>)> done) {
  start_done_ = std::move(done);
  loop_.refresh();
  auto tokens = token_verifier();
  if (!tokens) return started(tokens.error());
  if (auto opened = open_store(); !opened) return started(opened);
  journal_ = std::make_unique<queue_logs::Journal>(loop_.turns(), *store_, *committer_, on_failure_);
  journal_->on_progress([this] { broker_->check_flow(); });
  // Asked just before log rows reach a file: what is dead by then is never written there.
  store_->on_floors_wanted([this] { loop_.post([this] { write_checkpoints(); }); });
  queue_groups_ = std::make_unique<queue_logs::QueueGroups>(queue_logs::QueueGroups::Links{
      loop_, log_, loop_.turns(), identity_.self, on_failure_, [this](raft::NodeId node) { return !group_->suspected(node); },
      [this](const metadata::QueueDef& def) { return copy_plan(def); },
      [this](raft::NodeId node) { return rests(node); }, [this](raft::NodeId node) { return is_lost(node); },
      [this](raft::NodeId node) { return node == identity_.self ? resting_ : identity_.stops && identity_.stops(node.value); },
      settings_.queues.confirm_after == "all-disc"});
  stores_ = std::make_unique<queue_logs::StoredQueues>(*store_, *journal_, queue_groups_.get(), pages_.get());
  broker::BrokerOptions options = broker_options();
  options.access.tokens = std::move(*tokens);
  broker_ = std::make_unique<broker::Broker>(*this, std::move(options));
  broker_->begin_boot();
  sockets_ = std::unique_ptr<SocketShared>(new SocketShared{loop_, *broker_, amqp091_protocol(*broker_, settings_)});
  sockets_->descriptor_max = descriptors_for_sockets();
  sockets_->strangers.set_max(static_cast<std::size_t>(settings_.connections.unauthenticated_connections));
  sockets_->proxy_protocol = settings_.connections.proxy_protocol;
  sockets_->tls_handshake_ms = settings_.connections.tls_handshake_timeout_ms;
  sockets_->read_max = static_cast<std::size_t>(settings_.connections.read_buffer);
  sockets_->cert_login = cert_login();
  const Millis pause = std::max(kPauseLeast, settings_.cluster.suspect_min_ms - settings_.cluster.peer_heartbeat_ms);
  sockets_->after_pause = AfterPause(pause, [this](std::function<void(bool)> done) {
    catch_up([life = life(), done = std::move(done)](bool caught_up) {
      if (!life.expired()) done(caught_up);
    });
  });
  ports_ = std::make_unique<ClientPorts>(settings_, *sockets_, log_, client_protocols(*broker_, settings_));
  const auto lead = [this](Millis now) {
    const raft::Core* core = group_->replica().core(kMetadataGroup);
    if (core == nullptr || !core->effective() || draining()) return Shovels::Lead::none;
    return core->vouched_for(now) ? Shovels::Lead::confirmed : Shovels::Lead::unconfirmed;
  };
  const auto slices = [this](std::function<bool()> step) { in_slices("shovels", std::move(step)); };
  shovels_ = std::make_unique<Shovels>(Shovels::Links{lead, slices}, *sockets_);
  loop_.on_turn([this] { turn(); });
  if (auto opened = open_group(); !opened) return started(opened);
  group_->boot(
      [this](const Result<void>& result) {
        // Inside the group's turn, which must not see the app change under it.
        loop_.post([this, result] {
          if (!start_done_) return;
          // Before the queues come up, which takes a while: what others change meanwhile waits for this node.
          if (result && identity_.serves) group_->serve();
          if (!result) return started(result);
          complete_catalogue([this](const Result<void>& begun) {
            loop_.post([this, begun] {
              if (!start_done_) return;
              begun ? greet_peers() : started(begun);
            });
          });
        });
      },
      [this](const std::string& why) {
        log_.info(LogArea::cluster, "waiting for the cluster's metadata: {} (the lines 'peer not reached' say why). If those nodes were "
                  "renamed, type 'rabbitmqctl -n {} rename_cluster_node OLD NEW' on each stopped node; otherwise start them; {}",
                  why, settings_.node_name, membership::way_out({settings_.node_name, identity_.ram, identity_.synced}));
      });
}

/// Damage that is met while the app starts ends the start, not the process: the other members can help at once.
void App::store_failed(const Error& why) {
  if (given_up_) return;
  if (!start_done_ || why.code != Errc::corruption) return stop_node_(why);
  loop_.post([this, why] {  // the group may be in its turn, and must not see the app change under it
    if (start_done_) started(why);
  });
}

void App::started(Result<void> result) {
  auto done = std::exchange(start_done_, nullptr);
  if (!done) return;
  if (result && identity_.serves) result = ports_->open();
  if (result) {
    if (identity_.serves) shovels_->open();
    tick();
    return done(std::move(result));
  }
  down_ = given_up_ = true;
  if (group_) group_->stop();
  if (room_) room_->wait(false);
  if (committer_) committer_->stop();
  if (store_) {
    store_->on_floors_wanted(nullptr);
    store_->close();
  }
  done(std::move(result));
}

namespace {

/// The majority is lost: the metadata goes on with what this node has. So does every queue with a copy here, unless
/// other survivors may have better copies.
Result<void> take_over_groups(storage::Store& store, raft::NodeId self, bool alone, Logger& log) {
  if (auto taken = replica::take_over(store, kMetadataGroup, self); !taken || !alone) return taken;
  const auto queues = replica::take_over_all(store, self);
  if (!queues) return queues.error();
  if (*queues > 0)
    log.warning(LogArea::queue, "{} queues also had copies on the removed nodes; they continue with this node's copies", *queues);
  return {};
}

}  // namespace

Result<void> App::open_group() {
  GroupOptions options;
  options.self = identity_.self;
  options.cluster = identity_.cluster;
  options.incarnation = identity_.incarnation;
  options.ram = identity_.ram;
  options.alone = !identity_.joins;
  options.timeout_ms = settings_.cluster.metadata_timeout_ms;
  options.cluster_settings = settings_.cluster;
  options.storage_settings = settings_.storage;
  random({reinterpret_cast<char*>(&options.seed), sizeof options.seed});
  group_ = std::make_unique<MetadataGroup>(
      std::move(options), MetadataGroup::Links{loop_, *store_, *committer_, *broker_, identity_.consensus,
                                               identity_.metadata, log_, on_failure_,
                                               [this](storage::GroupUid uid) { return queue_groups_->make_machine(uid); }});
  group_->names([this](raft::NodeId id) {
    const auto* member = broker_->catalogue().find_member(id.value);
    return member == nullptr ? std::string() : member->name;
  });
  if (identity_.taking_over)
    if (auto taken = take_over_groups(*store_, identity_.self, !identity_.joins, log_); !taken) return taken;
  if (auto opened = group_->open(); !opened) return opened;
  if (group_->has_group()) return {};
  if (identity_.synced)
    return make_error(Errc::corruption,
                      "this node's store in " + settings_.data_dir +
                          "/store is gone or empty, but the node belongs to a cluster and may have voted there, so it "
                          "must not start with its old identity");
  return identity_.joins ? group_->join() : group_->found();
}

/// First start: the default virtual host and user (ACC-01), or the definitions instead.
void App::seed() {
  if (!fresh_ || !broker_->catalogue().users().empty()) return started({});
  auto commands = default_objects();
  if (!commands) return started(commands.error());
  broker_->apply_all(std::move(*commands), [this](const Result<void>& result) {
    loop_.post([this, result] { started(result); });
  }, {kInternalUser, "", "boot"});
}

/// Each file or folder behind the one before it, as later ones may refer to earlier ones.
void App::load_definitions(std::size_t next) {
  if (!start_done_) return;
  if (next == settings_.definitions.size()) return seed();
  const std::string& path = settings_.definitions[next];
  broker::ImportOptions options;
  options.random = [this](std::span<std::uint8_t> into) {
    random({reinterpret_cast<char*>(into.data()), into.size()});
  };
  options.password_hashing = settings_.access.password_hashing;
  options.default_queue_type = broker_->options().default_queue_type;
  if (settings_.definitions_skip_if_unchanged) options.source = path;
  options.left_out = std::make_shared<std::vector<std::string>>();
  auto commands = read_definitions_path(path, broker_->catalogue(), options);
  if (!commands) return started(commands.error());
  for (const auto& line : broker::without_effect(*commands)) log_.warning(LogArea::general, "{}", line);
  for (const auto& line : *options.left_out) log_.warning(LogArea::general, "{}", line);
  broker_->apply_all(std::move(*commands), [this, next, &path](const Result<void>& result) {
    loop_.post([this, next, &path, result] {
      if (!result)
        return started(make_error(result.error().code, "definitions " + path + ": " + result.error().text));
      log_.info(LogArea::general, "definitions of {} loaded", path);
      load_definitions(next + 1);
    });
  }, {kInternalUser, "", "boot", path});
}

void App::publish_log_line(LogLevel level, std::string line) {
  broker::VhostRuntime* vhost = broker_ ? broker_->vhost("/") : nullptr;
  if (vhost == nullptr || stopping_) return;
  const std::string key = log_level_name(level);
  amqp::BasicProperties properties;
  properties.content_type = "text/plain";
  properties.timestamp = static_cast<std::uint64_t>(wall_ms()) / 1000;
  broker_->publish_internal(*vhost, "amq.rabbitmq.log", {&key, 1}, amqp::encode_properties(properties), line);
}

// ---- running ------------------------------------------------------------------------------------

void App::turn() {
  if (down_) return;
  if (monitor_.is_due(loop_.steady_ms())) check_resources();
  broker_->end_turn();
  queue_groups_->before_turn();
  group_->turn();
  queue_groups_->after_turn();
  journal_->flush();
  if ((journal_->lazy_waiting() || queue_groups_->lazy_waiting()) && !lazy_armed_) {
    lazy_armed_ = true;
    lazy_timer_.expires_after(kLazyDelay);
    lazy_timer_.async_wait([this](boost::system::error_code ec) {
      if (ec) return;  // cancelled, perhaps by the end of the app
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
    shovels_->tick();
    check_resources();
    ports_->follow_majority(group_->outvoted());
    ports_->renew_certificates();
    broker_->queues().relieve_memory();
    broker_->tick();
    queue_groups_->reconcile();
    group_->repair().tick();
    if (group_ && !stopping_) leader_balancer_->tick();
    tick_drain();
    journal_->flush_lazy();
    if (stopping_ && (++stop_ticks_ >= kStopTicks || may_finish_stop())) return finish_stop();
    tick();
  });
}

void App::check_resources() {
  monitor_.check(loop_.steady_ms());
  if (room_) {
    monitor_.set_disk_full(room_->is_short());
    room_->keep_free(monitor_.disk_limit());
  }
  const std::uint64_t used = monitor_.memory_used(), limit = monitor_.memory_limit();
  broker_->alarms().bodies().look(used > limit ? used - limit : 0, broker_->options().max_message_size);
  const auto report = [this](const char* resource, bool active) {
    if (!broker_->alarms().set(settings_.node_name, resource, active)) return false;
    broker_->events().alarm(settings_.node_name, resource, active);
    if (active)
      log_.warning(LogArea::general,
                   "{} resource limit alarm set on node {}. Publishers are blocked until it clears.",
                   resource, settings_.node_name);
    else
      log_.warning(LogArea::general, "{} resource limit alarm cleared on node {}", resource,
                   settings_.node_name);
    return true;
  };
  if (monitor_.memory_alarm()) loop_.background().run([] { return return_free_pages(), [] {}; });
  const bool memory = report("memory", monitor_.memory_alarm());
  const bool disk = report("disk", monitor_.disk_alarm());
  if (memory || disk) broker_->alarms_changed();
}

// ---- from other members --------------------------------------------------------------------------

void App::on_frame(raft::NodeId peer, transport::Lane lane, std::shared_ptr<const std::string> frame) {
  if (!group_ || down_) return;
  switch (lane) {
    case transport::Lane::heartbeats:
    case transport::Lane::consensus: return group_->on_frame_consensus(peer, std::move(frame));
    case transport::Lane::metadata: return group_->on_frame_metadata(peer, *frame);
    case transport::Lane::queues: return broker_->pipes().on_frame(peer.value, *frame);
  }
}

void App::on_peer_up(raft::NodeId peer, std::uint64_t) {
  if (!group_ || down_) return;
  group_->on_peer_up(peer);
  broker_->pipes().on_peer_up(peer.value);
  members_changed();  // its copies of queues may vote again
}

void App::on_peer_down(raft::NodeId peer) {
  if (!group_ || down_) return;
  group_->on_peer_down(peer);
  broker_->pipes().on_peer_down(peer.value);
}

void App::on_node_down(raft::NodeId peer) {
  if (!broker_ || down_) return;
  broker_->pipes().on_node_down(peer.value);
  loop_.want_turn();
}

void App::tick_members() {
  if (!broker_ || down_) return;
  shovels_->look();
  queue_groups_->tick();
  const bool in_cluster = broker_->catalogue().members().size() > 1;
  sockets_->after_pause.tick(loop_.steady_ms(), in_cluster);
  if (!in_cluster) return;
  if (drain_ && !stopping_ && broker_->queues().dead_letters().holds_back()) hand_over();  // as soon as they have arrived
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
  broker_->queues().dead_letters().hold_back_all();
  if (group_) queue_groups_->hand_leaders_over();  // nobody has to find out that this node is gone
  ports_->close();
  if (shovels_) shovels_->close();
  ports_->send_away("shutdown");
  loop_.want_turn();
}

/// The dead letter of a message that a queue has let go of is nowhere but in this process: first it waits for the record
/// that says so, then for the queue that it goes to.
bool App::may_finish_stop() {
  if (!sockets_->sessions.empty()) return false;
  const bool all_arrived = queue_groups_->bytes_in_flight() == 0 && broker_->queues().dead_letters().under_way() == 0;
  return all_arrived || stop_ticks_ >= kLetterTicks;
}

void App::finish_stop() {
  if (!stopped_ || down_) return;  // asked for by a turn and by a tick at once
  if (const std::size_t letters = broker_->queues().dead_letters().under_way(); letters != 0)
    log_.warning(LogArea::queue, "this node stops while {} dead letters or delayed messages have no answer from their queues; "
                                 "dead letters that are sent at most once may be lost", letters);
  ticker_.cancel();
  timer_.cancel();
  lazy_timer_.cancel();
  std::vector<std::shared_ptr<SocketSession>> all;
  for (auto& [key, session] : sockets_->sessions) all.push_back(session);
  for (auto& session : all) session->drop("shutdown");
  broker_->end_turn();
  queue_groups_->flush();
  group_->turn(true);
  journal_->write_checkpoints();
  journal_->flush_lazy();
  down_ = true;
  group_->stop();
  if (room_) room_->wait(false);
  committer_->stop();
  // Completions of the last batches are on their way here; the app may go only behind them.
  if (!journal_->waiting()) return close_store();
  journal_->on_progress([this] {
    if (!journal_->waiting()) close_store();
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

std::string App::member_name(std::uint64_t member) const {
  const auto* found = broker_->catalogue().find_member(member);
  return found == nullptr ? std::string() : found->name;
}

}  // namespace warren::server
