#include "node/app/core/node_core.h"

#include <algorithm>
#include <map>

#include "cluster/placement/copy_places.h"
#include "cluster/replica/frame_filler.h"
#include "node/app/app_member.h"
#include "node/app/data_repair.h"
#include "node/broker/owners/local_owners.h"
#include "node/config/protocol_settings.h"
#include "node/protocols/mqtt/state/sessions.h"
#include "node/queues/logs/group_members.h"
#include "node/queues/references/body_links.h"

namespace warren::server {

namespace {

/// See membership::FailedCopies.
std::vector<membership::FailedCopy> failed_copies(const broker::QueueFaults& faults,
                                                  metadata::QueueUid uid) {
  std::vector<membership::FailedCopy> failed;
  const auto& notices = faults.announced();
  for (auto at = notices.lower_bound({uid, 0});
       at != notices.end() && (uid == 0 || at->first.first == uid); ++at)
    failed.push_back({at->first.first, raft::NodeId(at->first.second),
                      broker::QueueFaults::is_about_damage(at->second)});
  return failed;
}

/// Only its own node sees that damage has closed a copy, so that node tells the others.
void announce_closed_copies(broker::QueueFaults& faults, const MetadataGroup& group) {
  const auto& repair = group.repair().copies();
  const std::uint64_t self = group.self().value;
  std::vector<metadata::QueueUid> uids = repair.damaged();
  for (const auto& [key, notice] : faults.announced())
    if (key.second == self) uids.push_back(key.first);
  for (const metadata::QueueUid uid : uids) {
    if (uid == replica::kMetadataGroup || faults.own().contains(uid)) continue;
    const bool is_closed = repair.closed(uid) != nullptr;
    if (is_closed == faults.announced().contains({uid, self})) continue;
    broker::FaultNotice notice;
    if (is_closed) notice = {broker::FaultState::copy_failed, 0, 0, "the copy is damaged"};
    faults.on_notice(self, uid, notice);
  }
}

}  // namespace

NodeCore::NodeCore(const Links& links, config::MemoryLimits memory, broker::BrokerOptions options,
                   balancing::RunInBackground run_planner)
    : links_(links) {
  assemble_stack(std::move(options));
  broker().memory().set_limits(memory.limit, memory.watermark);
  configure_clients();
  assemble_group(config::memory_sizes(links_.settings, memory));
  assemble_operations(std::move(run_planner));
  // The store calls this just before it flushes log rows to a file, so that rows which are already
  // obsolete are never written.
  const auto write = while_up(
      [this] { links_.shell.run_measured("checkpoints", [this] { write_checkpoints(); }); });
  links_.store.on_floors_wanted([&loop = links_.loop, write] { loop.defer(write); });
}

/// The callers that still wait for the metadata get their answers while all parts exist.
NodeCore::~NodeCore() { group_->stop(); }

// ---- the assembly -------------------------------------------------------------------------------

void NodeCore::assemble_stack(broker::BrokerOptions options) {
  const AppIdentity& identity = links_.identity;
  const queue_logs::Turns turns{[&loop = links_.loop] { loop.want_turn(); },
                                std::bind_front(&Scheduler::defer, &links_.loop)};
  const auto on_failure = std::bind_front(&NodeCore::on_store_failed, this);
  // The broker is made after the groups, and is destroyed before them.
  auto accounts =
      [this, kept = std::map<MemoryUse, std::shared_ptr<MemoryAccount>>()](MemoryUse use) mutable {
        if (!kept.contains(use)) kept.emplace(use, stack_.broker().memory().shared_account(use));
        return kept.at(use).get();
      };
  auto groups = std::make_unique<queue_logs::QueueGroups>(queue_logs::QueueGroups::Links{
      links_.loop, links_.log, turns, identity.self, on_failure,
      membership::Standings([this](raft::NodeId node) { return group_->standings().of(node); }),
      [this](const metadata::QueueDef& def) { return placement_->copy_plan(def); },
      links_.settings.queues.confirm_after == "all-disc", identity.incarnation,
      links_.instruments.make_copy, std::move(accounts)});
  stack_.assemble({env_, links_.store, links_.committer, turns, on_failure, links_.pages},
                  std::move(groups), std::move(options),
                  identity.protection.protocols->outage_wait_ms);
}

void NodeCore::configure_clients() {
  const config::Settings& settings = links_.settings;
  broker().clients().owners().silent_members.set_limits({settings.cluster.suspect_max_ms,
                                                         settings.queues.consumer_grace_ms,
                                                         settings.cluster.net_ticktime_ms});
  const auto freshness_for_logins = [this] {
    metadata::Freshness now = env_.freshness();
    // A node that is cut off cannot learn more by waiting, and its operator has to get in.
    if (env_.lacks_majority()) now.is_worth_waiting = false;
    return now;
  };
  broker().access().logins().watch_catalogue(
      {freshness_for_logins, std::bind_front(&NodeEnv::await_freshness, &env_)});
  const auto& mqtt = links_.identity.protection.protocols->mqtt;
  broker::mqtt_state::install_sessions(
      broker(), [this] { return group_->leads(); },
      {static_cast<std::uint64_t>(mqtt.retained_messages_max_bytes),
       static_cast<std::uint64_t>(mqtt.sessions_max_bytes)});
}

void NodeCore::assemble_group(const config::MemorySizes& sizes) {
  const AppIdentity& identity = links_.identity;
  const config::Settings& settings = links_.settings;
  GroupOptions options;
  options.self = identity.self;
  options.cluster = identity.cluster;
  options.incarnation = identity.incarnation;
  options.ram = identity.ram;
  options.alone = !identity.joins;
  options.takes_over = identity.taking_over;
  options.disc_nodes = identity.disc_nodes;
  options.processor_ms = [this] { return links_.shell.processor_ms(); };
  options.reported = [this](raft::NodeId node) { return maintenance_->reported_standing(node); };
  if (settings.queues.replica_replace_after_ms != config::kInfinity)
    options.replace_after_ms = settings.queues.replica_replace_after_ms;
  if (const auto& wanted = settings.queues.reconciliation;
      wanted.enabled && wanted.auto_remove &&
      (options.replace_after_ms == 0 || wanted.interval_ms < options.replace_after_ms))
    options.replace_after_ms = wanted.interval_ms;
  options.failed_copies = [this](metadata::QueueUid uid) {
    return failed_copies(broker().queues().faults(), uid);
  };
  options.name_of = [this](raft::NodeId id) { return env_.member_name(id.value); };
  options.timeout_ms = settings.cluster.metadata_timeout_ms;
  options.cluster_settings = settings.cluster;
  options.storage_settings = settings.storage;
  options.sizes = sizes;
  options.adjust_replicas = links_.instruments.adjust_replicas;
  links_.shell.random({reinterpret_cast<char*>(&options.seed), sizeof options.seed});
  group_ = std::make_unique<MetadataGroup>(
      std::move(options),
      MetadataGroup::Links{
          links_.loop, links_.store, links_.committer, broker(), identity.consensus,
          identity.metadata, links_.log, std::bind_front(&NodeCore::on_store_failed, this),
          [this](storage::GroupUid uid) { return queue_groups().make_machine(uid); },
          identity.queues, std::bind_front(&NodeCore::on_pipe_frame, this)});
}

void NodeCore::assemble_operations(balancing::RunInBackground run_planner) {
  NodeShell& shell = links_.shell;
  maintenance_ = std::make_unique<Maintenance>(Maintenance::Links{
      links_.loop, links_.log, links_.identity, broker(), queue_groups(), *group_, shell});
  placement_ = std::make_unique<QueuePlacement>(
      QueuePlacement::Links{links_.settings, links_.identity, broker(), *group_, links_.log});
  const BalancingAgent::Links parts{broker(), queue_groups(), *group_, *placement_,
                                    [&shell] { return shell.disc_space(); }};
  balancing_ = std::make_unique<Balancing>(Balancing::Links{
      links_.loop, links_.log, links_.settings, links_.identity, parts, std::move(run_planner)});
  member_ = std::make_unique<AppMember>(AppMember::Links{
      *group_, broker(), queue_groups(), *maintenance_, [&shell] { return shell.has_disc_alarm(); },
      std::bind_front(&NodeCore::on_node_down, this)});
}

// ---- start and stop -----------------------------------------------------------------------------

void NodeCore::start(lifecycle::Completion done) {
  start_.begin([this, done = std::move(done)](Result<void> result) {
    has_start_failed_ = !result;
    result ? arm_tick() : go_down();
    done(std::move(result));
  });
}

void NodeCore::stop(std::function<void()> done) {
  start_.finish(make_error(Errc::unavailable, "the app was stopped while it started"));
  is_down_ ? done() : stop_.begin(std::move(done));
}

void NodeCore::on_store_failed(const Error& why) {
  if (has_start_failed_) return;
  if (!start_.is_running() || why.code != Errc::corruption)
    return links_.shell.on_store_failed(why);
  // The core must not change during a turn of the metadata group.
  links_.loop.defer(while_up([this, why] { start_.finish(why); }));
}

void NodeCore::go_down() {
  is_down_ = true;
  group_->stop();
  links_.shell.stop_writing();
}

std::function<void()> NodeCore::while_up(std::function<void()> work) const {
  return [this, life = life(), work = std::move(work)] {
    if (!life.expired() && !is_down_) work();
  };
}

// ---- turns and timers ---------------------------------------------------------------------------

void NodeCore::turn() {
  if (is_down_) return;
  stack_.turn([this] { group_->turn(); });
  arm_lazy_flush();
  arm_broker_timer();
  if (is_stopping()) stop_.after_turn();
}

void NodeCore::arm_lazy_flush() {
  constexpr Millis kLazyDelayMs = 20;
  if (is_lazy_flush_armed_ || !stack_.has_lazy_records()) return;
  is_lazy_flush_armed_ = true;
  links_.loop.after(kLazyDelayMs, while_up([this] {
                      is_lazy_flush_armed_ = false;
                      stack_.flush_lazy();
                    }));
}

void NodeCore::arm_broker_timer() {
  constexpr Millis kClockStepMs = 4;
  // A policy may name any number, and the nanoseconds of a timer must not overflow.
  constexpr Millis kLongestMs = 24 * 3600 * 1000;
  const Millis next = broker().next_timer();
  if (next == timer_at_ || next == 0) return;
  timer_at_ = next;
  const Millis wait =
      std::clamp<Millis>(next - links_.loop.steady_ms() + kClockStepMs, 1, kLongestMs);
  links_.shell.set_timer(wait, while_up([this] {
                           timer_at_ = 0;
                           broker().on_time(links_.loop.steady_ms());
                           links_.loop.want_turn();
                         }));
}

void NodeCore::arm_tick() {
  constexpr Millis kTickMs = 500;
  links_.loop.after(kTickMs,
                    while_up([this] { links_.shell.run_measured("tick", [this] { tick(); }); }));
}

void NodeCore::tick() {
  links_.shell.on_tick();
  stack_.tick();
  group_->repair().tick();
  announce_closed_copies(broker().queues().faults(), *group_);
  if (!is_stopping()) balancing_->tick();
  maintenance_->tick();
  if (is_stopping()) stop_.after_tick();
  if (!is_down_) arm_tick();
}

void NodeCore::tick_members() {
  if (is_down_) return;
  if (broker().catalogue().members().size() < 2) return queue_groups().tick();
  stack_.tick_members();
  links_.loop.want_turn();
}

void NodeCore::write_checkpoints() {
  if (is_stopping()) return;
  stack_.journal().write_checkpoints();
  const auto done = [this, pending = std::make_shared<int>(2)] {
    if (--*pending == 0) links_.store.floors_current();
  };
  group_->replica().write_checkpoints(done);
  stack_.journal().when_durable(done);
  links_.loop.want_turn();
}

// ---- from other members -------------------------------------------------------------------------

void NodeCore::on_frame(raft::NodeId peer, transport::Lane lane,
                        const std::shared_ptr<std::string>& frame) {
  using references::Traffic;
  if (is_down_) return;
  if (lane == transport::Lane::metadata) return group_->on_frame_metadata(peer, *frame);
  // Heartbeats and the metadata group never wait behind a frame that lacks a body.
  if ((lane == transport::Lane::heartbeats && !references::kind_of(*frame)) ||
      (lane == transport::Lane::consensus && replica::is_metadata_frame(*frame)))
    return group_->on_frame_consensus(peer, frame);
  const Traffic traffic = lane == transport::Lane::queues ? Traffic::pipes : Traffic::replication;
  group_->body_links().on_frame(peer, traffic, frame);
}

void NodeCore::on_pipe_frame(raft::NodeId peer, const std::string* frame) {
  // The positions that this node's consumers hold may be other messages on the new leaders.
  if (group_->guard().is_abandoned()) return;
  broker().pipes().on_frame(peer.value, frame != nullptr ? *frame : std::string_view());
}

void NodeCore::on_peer_up(raft::NodeId peer) {
  if (is_down_) return;
  group_->on_peer_up(peer);
  broker().clients().owners().silent_members.revoke_end(peer.value);
  broker().pipes().on_peer_up(peer.value);
  queue_groups().members_changed();  // the peer's queue copies may vote again
}

void NodeCore::on_peer_down(raft::NodeId peer) {
  if (is_down_) return;
  group_->on_peer_down(peer);
  broker().pipes().on_peer_down(peer.value);
}

/// The peer counts as dead, so its consumers end and their messages return.
void NodeCore::on_node_down(raft::NodeId peer, bool process_ended) {
  if (is_down_) return;
  broker().pipes().on_node_down(peer.value, process_ended);
  if (process_ended) {
    broker().clients().owners().silent_members.on_process_ended(peer.value);
    broker().clients().owners().peer_queues.begin_sweep(peer.value);
  } else {
    broker().clients().owners().silent_members.revoke_end(peer.value);
  }
  links_.loop.want_turn();
}

}  // namespace warren::server
