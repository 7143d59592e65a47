// The start of an app, in the order of its steps: the store, the metadata group, the queues, the
// definitions, and last the client ports.

#include <sys/resource.h>

#include <algorithm>
#include <chrono>
#include <ctime>
#include <limits>
#include <utility>

#include "cluster/membership/advice.h"
#include "cluster/placement/copy_places.h"
#include "cluster/replica/takeover.h"
#include "node/app/app.h"
#include "node/app/app_options.h"
#include "node/app/balancing.h"
#include "node/app/client_protocols.h"
#include "node/app/initial_definitions.h"
#include "node/app/login_backends.h"
#include "node/app/maintenance.h"
#include "node/app/queue_placement.h"
#include "node/bridges/bridges.h"
#include "node/broker/groups_owner.h"
#include "node/broker/memory/client_rooms.h"
#include "node/broker/owners/local_owners.h"
#include "node/config/protocol_settings.h"
#include "node/net/client_ports.h"
#include "node/queues/logs/adopt.h"
#include "node/queues/logs/journal.h"
#include "node/queues/logs/stored_queues.h"
#include "node/queues/references/body_links.h"
#include "storage/disc/room.h"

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

/// After the majority is lost, the metadata group continues with this node's data. So does every
/// queue with a copy on this node, unless other survivors may have better copies.
Result<void> take_over_groups(storage::Store& store, raft::NodeId self, bool alone, Logger& log) {
  if (auto taken = replica::take_over(store, kMetadataGroup, self); !taken || !alone) return taken;
  const auto queues = replica::take_over_all(store, self);
  if (!queues) return queues.error();
  if (*queues > 0)
    log.warning(
        LogArea::queue,
        "{} queues also had copies on the removed nodes; they continue with this node's copies",
        *queues);
  return {};
}

}  // namespace

void App::start(std::function<void(Result<void>)> done) {
  start_done_ = std::move(done);
  loop_.refresh();
  broker::BrokerOptions options = broker_options(settings_, identity_, resources_.memory.sizes());
  if (auto made = add_login_backends(identity_.protection, loop_, log_, options.access.logins);
      !made)
    return started(made);
  AppStore::Links links{
      loop_, log_, [this](const Error& why) { loop_.post([this, why] { store_failed(why); }); },
      [this](metadata::QueueUid uid) { return broker_->queues().queue(uid); },
      [this] { return resources_.monitor.disk_alarm(); }};
  if (auto opened =
          storage_.open(settings_, resources_.memory.sizes(), identity_.ram, std::move(links));
      !opened)
    return started(opened);
  journal_ = std::make_unique<queue_logs::Journal>(loop_.turns(), store(), storage_.committer(),
                                                   on_failure_);
  journal_->on_progress([this] { broker_->check_flow(); });
  // The store calls this just before it flushes log rows to a file, so that rows which are already
  // obsolete are never written.
  store().on_floors_wanted([this] { loop_.post([this] { write_checkpoints(); }); });
  queue_groups_ = std::make_unique<queue_logs::QueueGroups>(queue_logs::QueueGroups::Links{
      loop_, log_, loop_.turns(), identity_.self, on_failure_,
      membership::Standings([this](raft::NodeId node) { return group_->standings().of(node); }),
      [this](const metadata::QueueDef& def) { return placement_->copy_plan(def); },
      settings_.queues.confirm_after == "all-disc", identity_.incarnation});
  stores_ = std::make_unique<queue_logs::StoredQueues>(store(), *journal_, queue_groups_.get(),
                                                       storage_.pages());
  broker_ = std::make_unique<broker::Broker>(*this, std::move(options));
  broker_->clients().owners().silent_members.set_limits({settings_.cluster.suspect_max_ms,
                                                         settings_.queues.consumer_grace_ms,
                                                         settings_.cluster.net_ticktime_ms});
  resources_.memory.resize(memory_parts());
  log_.info(LogArea::general, "memory is budgeted: limit={} watermark={} max_message_size={}",
            resources_.monitor.memory_total(), resources_.monitor.memory_limit(),
            resources_.memory.sizes().max_message_size);
  broker_->begin_boot();
  const auto freshness_for_logins = [this] {
    metadata::Freshness now = freshness();
    // A node that is cut off cannot learn more by waiting, and its operator has to get in.
    if (lacks_majority()) now.is_worth_waiting = false;
    return now;
  };
  broker_->access().logins().watch_catalogue(
      {freshness_for_logins, std::bind_front(&App::await_freshness, this)});
  if (const auto& protocols = identity_.protection.protocols)
    broker_->clients().rooms().requests().set_limit(protocols->outage_wait_ms);
  install_mqtt_sessions(*broker_, identity_.protection.protocols.get(), [this] {
    const raft::Core* core = group_->replica().core(kMetadataGroup);
    return core != nullptr && core->effective();
  });
  sockets_ = std::unique_ptr<SocketShared>(
      new SocketShared{loop_, *broker_, amqp091_protocol(*broker_, settings_)});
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
    catch_up([this, life = life(), done = std::move(done)](bool caught_up) {
      if (life.expired()) return;
      loop_.running().resume();
      done(caught_up);
    });
  });
  ports_ = std::make_unique<ClientPorts>(settings_, *sockets_, log_,
                                         client_protocols(*broker_, settings_, identity_));
  const auto lead = [this](Millis now) {
    const raft::Core* core = group_->replica().core(kMetadataGroup);
    if (core == nullptr || !core->effective() || maintenance_->draining())
      return Shovels::Lead::none;
    return core->vouched_for(now) ? Shovels::Lead::confirmed : Shovels::Lead::unconfirmed;
  };
  const auto slices = [this](std::function<bool()> step) { in_slices("shovels", std::move(step)); };
  const FederationLinks::Host federation{
      [this] { return maintenance_->draining(); },
      [this](std::function<bool()> step) { in_slices("federation", std::move(step)); }};
  bridges_ = std::make_unique<Bridges>(Shovels::Links{lead, slices}, federation, *sockets_);
  loop_.on_turn([this] { turn(); });
  if (auto opened = open_group(); !opened) return started(opened);
  group_->boot(
      [this](const Result<void>& result) {
        // This callback runs inside the group's turn, during which the app must not change. So the
        // work is posted.
        loop_.post([this, result] {
          if (!start_done_) return;
          // The group starts serving before the queues are recovered, which takes a while. Changes
          // that other nodes make in the meantime then wait for this node.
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
        log_.info(LogArea::cluster,
                  "waiting for the cluster's metadata: {} (the lines 'peer not reached' say why). "
                  "If those nodes were "
                  "renamed, type 'rabbitmqctl -n {} rename_cluster_node OLD NEW' on each stopped "
                  "node; otherwise start them; {}",
                  why, settings_.node_name,
                  membership::way_out({settings_.node_name, identity_.ram, identity_.synced}));
      });
}

Result<void> App::open_group() {
  GroupOptions options;
  options.self = identity_.self;
  options.cluster = identity_.cluster;
  options.incarnation = identity_.incarnation;
  options.ram = identity_.ram;
  options.alone = !identity_.joins;
  options.takes_over = identity_.taking_over;
  options.disc_nodes = identity_.disc_nodes;
  options.processor_ms = [] {
    timespec used{};
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
    return Millis{used.tv_sec} * 1000 + used.tv_nsec / 1'000'000;
  };
  options.reported = [this](raft::NodeId node) { return maintenance_->reported_standing(node); };
  if (settings_.queues.replica_replace_after_ms != config::kInfinity)
    options.replace_after_ms = settings_.queues.replica_replace_after_ms;
  options.name_of = [this](raft::NodeId id) { return member_name(id.value); };
  options.timeout_ms = settings_.cluster.metadata_timeout_ms;
  options.cluster_settings = settings_.cluster;
  options.storage_settings = settings_.storage;
  options.sizes = resources_.memory.sizes();
  random({reinterpret_cast<char*>(&options.seed), sizeof options.seed});
  group_ = std::make_unique<MetadataGroup>(
      std::move(options),
      MetadataGroup::Links{
          loop_, store(), storage_.committer(), *broker_, identity_.consensus, identity_.metadata,
          log_, on_failure_,
          [this](storage::GroupUid uid) { return queue_groups_->make_machine(uid); },
          identity_.queues, std::bind_front(&App::on_pipe_frame, this)});
  const auto disc_is_short = [this] {
    return storage_.room() != nullptr && storage_.room()->is_short();
  };
  const Maintenance::Clients clients{
      [this] { return ports_->open(); }, [this] { ports_->close(); },
      [this] { return sockets_->sessions.size(); },
      [this](const char* reason, std::size_t may_stay) { ports_->send_away(reason, may_stay); }};
  maintenance_ = std::make_unique<Maintenance>(Maintenance::Links{
      loop_, log_, identity_, *broker_, *queue_groups_, *group_, clients, disc_is_short});
  placement_ = std::make_unique<QueuePlacement>(
      QueuePlacement::Links{settings_, identity_, *broker_, *group_, log_});
  balancing_ = make_balancing();
  if (identity_.taking_over)
    if (auto taken = take_over_groups(store(), identity_.self, !identity_.joins, log_); !taken)
      return taken;
  if (auto opened = group_->open(); !opened) return opened;
  if (group_->has_group()) return {};
  if (identity_.synced)
    return make_error(Errc::corruption, "this node's store in " + settings_.data_dir +
                                            "/store is gone or empty, but the node belongs to a "
                                            "cluster and may have voted there, so it "
                                            "must not start with its old identity");
  return identity_.joins ? group_->join() : group_->found();
}

void App::complete_catalogue(std::function<void(Result<void>)> done) {
  if (broker_->catalogue().cluster().id.empty())
    return broker_->apply_all(identity_.introduction, std::move(done));
  std::vector<metadata::Command> commands;
  for (const auto& [name, vhost] : broker_->catalogue().vhosts())
    for (const auto& [queue_name, kept] : vhost.queues)
      if (const auto& def = *kept; !identity_.ram && def.type != metadata::QueueType::stream &&
                                   !def.moves() && def.home == identity_.self.value &&
                                   placement_->has_copies(def)) {
        const auto fits = queue_logs::fits_a_group(store(), def.uid);
        if (!fits) return done(fits.error());
        if (*fits)
          commands.push_back(metadata::ChangeReplica{def.uid, def.home,
                                                     metadata::ChangeReplica::What::begin,
                                                     placement_->wanted_copies(def)});
        else
          log_.warning(LogArea::queue,
                       "queue '{}' in vhost '{}' keeps its one copy: an earlier release stored a "
                       "message or a transaction of "
                       "more than 47 MiB in it. Restart this node when that is consumed, and the "
                       "queue gets copies",
                       def.name, def.vhost);
      }
  if (commands.empty()) return done({});
  log_.info(LogArea::queue,
            "{} durable queues of an earlier release get copies on other disc nodes",
            commands.size());
  broker_->apply_all(std::move(commands), std::move(done));
}

/// A new leader asks the nodes that it can reach what their clients hold, so this node connects to
/// them before it can lead a queue.
void App::greet_peers() {
  constexpr Millis kLongest = 500;  // a peer that is also starting does not answer
  if (identity_.queues != nullptr)
    broker_->pipes().start(identity_.incarnation, group_->body_links().pipes());
  await_greetings(loop_.steady_ms() + kLongest);
}

void App::await_greetings(Millis until) {
  if (!start_done_) return;
  if (broker_->pipes().greeted() || loop_.steady_ms() >= until) return come_up();
  constexpr std::chrono::milliseconds kLook{5};
  ticker_.expires_after(kLook);
  ticker_.async_wait([this, until](boost::system::error_code ec) {
    if (ec) return;
    loop_.refresh();
    await_greetings(until);
  });
}

void App::come_up() {
  if (auto up = bring_up(); !up) return started(up);
  if (!identity_.serves) return started({});
  definitions_ = std::make_unique<InitialDefinitions>(
      InitialDefinitions::Links{loop_, *broker_, *this, log_, settings_,
                                identity_.protection.remote_definitions.get()},
      [this](Result<void> result) { started(std::move(result)); });
  if (!identity_.confirm_role) return definitions_->start();
  identity_.confirm_role([this, life = life()] {
    if (!life.expired() && definitions_) definitions_->start();
  });
}

/// Once the catalogue is complete, recovers each durable queue from its checkpoint and the later
/// records.
Result<void> App::bring_up() {
  if (auto adopted = adopt_logs(); !adopted) return adopted;
  auto restored = stores_->restore([this] {
    queue_groups_->start(
        group_->replica(), std::make_unique<broker::GroupsOwner>(*broker_),
        {.least_discs = static_cast<std::size_t>(settings_.queues.min_confirm_discs),
         .patience_ms = settings_.storage.fsync_deadline_ms + settings_.cluster.suspect_max_ms,
         .failed_disc_ms = settings_.storage.fsync_deadline_ms});
    broker_->bring_up();
  });
  if (!restored) return restored;
  if (auto swept = journal_->sweep_retired(); !swept) return swept;
  // Removes the logs of queues that were deleted while this node was down, or just before it
  // crashed.
  auto retired = journal_->retire_others([this](storage::GroupUid uid) {
    const auto* def = broker_->catalogue().find_queue(uid);
    return uid >= kMetadataGroup || broker_->queues().served().contains(uid) ||
           (def != nullptr && def->moves());
  });
  if (!retired) return retired;
  store().floors_loaded();
  storage_.begin_serving();
  resources_.monitor.use_reader(store().reader(), [this] { check_resources(); });
  return {};
}

/// Converts the logs of queues that predate Raft groups, including a conversion that a crash
/// interrupted.
Result<void> App::adopt_logs() {
  auto& replica = group_->replica();
  for (const auto& [name, vhost] : broker_->catalogue().vhosts())
    for (const auto& [queue_name, kept] : vhost.queues) {
      const auto& def = *kept;
      if (def.type == metadata::QueueType::stream || !def.has_copy(identity_.self.value) ||
          replica.core(def.uid) != nullptr)
        continue;
      const bool quorum = def.type == metadata::QueueType::quorum;
      const auto adopted = queue_logs::adopt_log(store(), def.uid, identity_.self, quorum);
      if (!adopted) return adopted.error();
      if (!*adopted) continue;
      if (auto opened = replica.open(def.uid, queue_groups_->make_machine(def.uid)); !opened)
        return opened;
    }
  return {};
}

/// Damage that is found while the app starts fails the start but does not end the process, so that
/// the other members can repair it at once.
void App::store_failed(const Error& why) {
  if (given_up_) return;
  if (!start_done_ || why.code != Errc::corruption) return stop_node_(why);
  loop_.post([this, why] {  // posted, because the app must not change during a turn of the group
    if (start_done_) started(why);
  });
}

void App::started(Result<void> result) {
  auto done = std::exchange(start_done_, nullptr);
  if (!done) return;
  definitions_.reset();
  if (result && identity_.serves) result = ports_->open();
  if (result) {
    if (identity_.serves) bridges_->open(identity_.protection.shovels.tls_options);
    tick();
    return done(std::move(result));
  }
  down_ = given_up_ = true;
  if (group_) group_->stop();
  storage_.stop_writing();
  storage_.close();
  done(std::move(result));
}

std::unique_ptr<Balancing> App::make_balancing() {
  const auto disc = [this] {
    constexpr std::uint64_t kUnknown = placement::DiscSpace::kUnknown;
    const broker::Headroom headroom = monitor().disk_headroom();
    return placement::DiscSpace{monitor().disk_total() == 0 ? kUnknown : monitor().disk_total(),
                                std::min(headroom.room, kUnknown),
                                std::min(headroom.deficit, kUnknown)};
  };
  // Rebuilds wait for plans, so the planner shares no thread with work that may block on a file.
  const auto thread = std::make_shared<Background>(
      [this](std::function<void()> done) { loop_.defer(std::move(done)); });
  const auto in_background = [thread](std::function<void()> work, std::function<void()> done) {
    thread->run([work = std::move(work), done = std::move(done)] {
      work();
      return done;
    });
  };
  return std::make_unique<Balancing>(
      Balancing::Links{loop_,
                       log_,
                       settings_,
                       identity_,
                       {*broker_, *queue_groups_, *group_, *placement_, disc},
                       in_background});
}

}  // namespace warren::server
