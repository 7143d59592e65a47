#include "node/app/metadata_group.h"

#include <fmt/format.h>

#include <algorithm>

#include "cluster/membership/majority.h"
#include "cluster/metadata/leases/leases.h"
#include "cluster/metadata/repetition.h"
#include "cluster/metadata/sweep.h"
#include "cluster/replica/pacer.h"
#include "cluster/replica/views/replica_memory.h"
#include "node/app/data_repair.h"
#include "node/queues/logs/copy_audit.h"
#include "node/queues/references/body_links.h"
#include "node/queues/references/replica_copies.h"

#include <fmt/format.h>

#include <algorithm>

namespace warren::server {

namespace {

constexpr Millis kTick = 20;
constexpr Millis kProgressEvery = 10'000;

metadata::ProposerOptions proposer_options(const GroupOptions& options) {
  metadata::ProposerOptions out;
  out.self = options.self;
  out.incarnation = options.incarnation;
  out.timeout_ms = options.timeout_ms;
  return out;
}

void apply_sizes(const config::MemorySizes& sizes, replica::ReplicaOptions& options) {
  options.max_unsent_bytes = sizes.peer_window;
  options.raft.inflight.bytes = sizes.append_window;
  options.group.all_caches_bytes = sizes.log_caches;
  options.group.unsynced_bytes = sizes.unsynced_entries;
  options.group.pinned_bytes = sizes.snapshot_rows;
  options.group.transfer_bytes = sizes.snapshot_chunks;
}

/// The failure detector decides when a leader is lost, so this timeout only paces the campaigns of a group that has none.
/// It does not follow a long `warren.suspect_min`, because publishes, stops and commands wait only a few seconds for an
/// election. It stays above the lease, which covers the round trip.
Millis election_timeout_ms(const config::ClusterSettings& settings) {
  constexpr Millis kLongEnoughMs = 1'000;
  return std::min<Millis>(settings.suspect_min_ms,
                          std::max<Millis>(kLongEnoughMs, settings.lease_ms + settings.peer_heartbeat_ms));
}

replica::ReplicaOptions replica_options(const GroupOptions& options) {
  const auto& from = options.cluster_settings;
  replica::ReplicaOptions out;
  out.self = options.self;
  out.cluster = options.cluster;
  out.incarnation = options.incarnation;
  out.seed = options.seed;
  out.raft.may_vote = !options.ram;
  out.raft.lease_ms = from.lease_ms;
  out.raft.heartbeat_ms = from.peer_heartbeat_ms;
  out.raft.election_ms = election_timeout_ms(from);
  out.raft.quorum_ms = 2 * from.suspect_min_ms;
  out.raft.max_append_bytes = static_cast<std::uint64_t>(from.append_bytes);
  out.raft.quiet = true;
  out.raft.prompt_commit = true;
  out.pacing.holds_elections = true;  // until the broker can serve queues
  out.liveness.heartbeat_ms = from.peer_heartbeat_ms;
  out.liveness.suspect_floor_ms = from.suspect_min_ms;
  out.liveness.suspect_ceiling_ms = from.suspect_max_ms;
  out.stall_transfer_ms = options.storage_settings.fsync_transfer_ms;
  out.stall_step_down_ms = options.storage_settings.fsync_deadline_ms;
  out.owns_floors = false;  // queues have theirs in the same store
  out.max_unsent_bytes = static_cast<std::size_t>(from.peer_window);
  out.group.chunk_bytes = static_cast<std::size_t>(from.snapshot_chunk);
  out.group.rebuild_bytes_per_s = static_cast<std::uint64_t>(from.rebuild_rate);
  if (options.sizes) apply_sizes(*options.sizes, out);
  if (options.adjust_replicas) options.adjust_replicas(out);
  return out;
}

template <class... Kinds>
bool is_one_of(const metadata::Command& command) {
  return (std::holds_alternative<Kinds>(command) || ...);
}

/// Commands that add no route and take away no login need not wait for the lease of a failed node.
bool concerns_leases(const metadata::Command& command) {
  using namespace metadata;
  return !is_one_of<PutCluster, PutMember, RemoveMember, MarkMember, DropTransient, ChangeReplica, KeepStream,
                    DeleteQueues, ChangeClientState, NoteFormerUse>(command);
}

/// An entry that is not applied yet may remove what the commands repeat.
bool only_repeat(const std::vector<metadata::Command>& commands, const metadata::Catalogue& catalogue,
                 const raft::Core& group) {
  return !commands.empty() && group.applied_index() == group.log().last_index() &&
         std::ranges::all_of(commands, [&](const auto& command) { return is_repetition(catalogue, command); });
}

}  // namespace

MetadataGroup::MetadataGroup(GroupOptions options, Links links)
    : options_(std::move(options)),
      links_(std::move(links)),
      body_links_(make_body_links()),
      proposer_(proposer_options(options_), *this),
      fence_(options_.self, options_.cluster_settings.suspect_max_ms, *this),
      leases_(make_leases()),
      // The patience covers an election, and the hand-over that follows a broken link.
      gate_({*leases_, [this](auto work) { links_.loop.defer(std::move(work)); }},
            2 * options_.cluster_settings.command_timeout_ms) {
  Scheduler& loop = links_.loop;
  const auto name_or_id = [this](raft::NodeId node) {
    const std::string name = options_.name_of ? options_.name_of(node) : "";
    return name.empty() ? fmt::format("{:x}", node.value) : name;
  };
  replica::ReplicaOptions replicas = replica_options(options_);
  replicas.health = {options_.cluster_settings.demotion_period_ms,
                     options_.processor_ms, [this] { return links_.store.read_ms(); }, name_or_id};
  replica_ = std::make_unique<replica::ReplicaNode>(
      replicas, links_.store, links_.committer, body_links_->replication(), loop, links_.log,
      [&loop](std::function<void()> work) { loop.defer(std::move(work)); },
      [&loop] { loop.want_turn(); }, links_.on_failure);
  body_links_->set_copies(std::make_unique<references::ReplicaCopies>(*replica_));
  table_ = std::make_unique<membership::MemberTable>(membership::MemberTable::Links{
      options_.self, loop, *replica_, [this]() -> const metadata::Catalogue& { return links_.owner.catalogue(); },
      options_.reported, options_.replace_after_ms, options_.failed_copies});
  repair_ = std::make_unique<DataRepair>(*replica_, links_.store, links_.owner, loop, links_.log);
  guard_ = std::make_unique<replica::RollbackGuard>(
      *replica_, replica::RollbackGuard::Links{[this] {
                                                 return options_.disc_nodes
                                                            ? options_.disc_nodes()
                                                            : std::vector<raft::NodeId>();
                                               },
                                               [this] { return leader() != raft::kNoNode; },
                                               queue_logs::adds_messages, name_or_id});
}

MetadataGroup::~MetadataGroup() { stop(); }

void resize_groups(replica::ReplicaNode& groups, const config::MemorySizes& sizes) {
  replica::ReplicaOptions options;
  apply_sizes(sizes, options);
  replica::ReplicaMemory(groups).resize(options);
}

std::unique_ptr<references::BodyLinks> MetadataGroup::make_body_links() {
  // Raft repeats what a lost frame has carried.
  const auto on_frame = [this](raft::NodeId peer, references::Traffic traffic, std::shared_ptr<const std::string> frame) {
    if (stopped_) return;
    if (traffic == references::Traffic::pipes) return links_.on_pipe_frame(peer, frame.get());
    if (frame) on_frame_consensus(peer, std::move(frame));
  };
  return std::make_unique<references::BodyLinks>(
      references::BodyLinks::Links{links_.loop, options_.self, options_.incarnation,
                                   links_.consensus != nullptr ? *links_.consensus : nowhere_,
                                   links_.pipes != nullptr ? *links_.pipes : nowhere_, on_frame});
}

std::unique_ptr<metadata::Leases> MetadataGroup::make_leases() {
  const auto holders = [this] {
    std::vector<raft::NodeId> nodes;
    for (const auto& [id, member] : links_.owner.catalogue().members())
      if (!member.witness) nodes.emplace_back(id);
    return nodes;
  };
  // The loop's cached time would hide a pause of the process.
  return std::make_unique<metadata::Leases>(options_.self, options_.incarnation, metadata::Leases::Links{
      links_.loop.exact_clock(), [this] { return core(); },
      [this](raft::NodeId to, std::string frame) { send(to, std::move(frame)); }, holders,
      [this](raft::NodeId node) { return fence_.applied_by(node); }});
}

std::unique_ptr<metadata::Machine> MetadataGroup::make_machine() {
  metadata::MachineHooks hooks;
  hooks.decided = [this](const metadata::BatchHead& head, std::vector<metadata::PartResults> results) {
    proposer_.on_decided(head, std::move(results));
  };
  hooks.skipped_to = [this](std::uint64_t sequence) { proposer_.on_skipped_to(sequence); };
  hooks.leadership = [this](const replica::Leadership& now) {
    proposer_.on_leadership(now);
  };
  hooks.unreadable = links_.on_failure;
  auto machine = std::make_unique<metadata::Machine>(links_.owner, options_.self, options_.incarnation,
                                                     std::move(hooks));
  machine_ = machine.get();
  return machine;
}

Result<void> MetadataGroup::open() {
  if (auto loaded = guard_->load(options_.takes_over); !loaded) return loaded;
  return replica_->load([this](storage::GroupUid uid) -> std::unique_ptr<replica::StateMachine> {
    if (uid != kMetadataGroup) return links_.queues(uid);
    return make_machine();
  });
}

Result<void> MetadataGroup::found() {
  return replica_->found(kMetadataGroup, raft::make_config({options_.self}), make_machine());
}

Result<void> MetadataGroup::join() { return replica_->join(kMetadataGroup, make_machine()); }

void MetadataGroup::boot(std::function<void(Result<void>)> done,
                         std::function<void(const std::string&)> progress) {
  progress_ = std::move(progress);
  progress_at_ = links_.loop.steady_ms() + kProgressEvery;
  const auto& members = links_.owner.catalogue().members();
  // The checkpoint may be older than the cluster: the state file knows, too.
  const bool only = options_.alone && (members.empty() || (members.size() == 1 && members.contains(options_.self.value)));
  proposer_.submit({metadata::DropTransient{options_.self.value, only}},
                   [this, done = std::move(done)](std::vector<Result<void>> results) {
                     progress_ = nullptr;
                     if (results.front()) leases_->start();
                     done(std::move(results.front()));
                   },
                   metadata::Deadline::none);
  // The group's timers begin with its first turn; alone there is no need to wait for the clock.
  turn();
  tick();
  arm();
}

void MetadataGroup::propose(const std::vector<metadata::Command>& commands, metadata::ProposeDone done,
                            const Requester& requester) {
  if (stopped_)
    return done(std::vector<Result<void>>(commands.size(), make_error(Errc::unavailable, "the node is stopping")));
  if (majority_is_lost())
    return done(std::vector<Result<void>>(
        commands.size(),
        make_error(Errc::unavailable, fmt::format("no_majority: the cluster's metadata cannot be "
                                                  "changed, no answer from {}; nothing was changed",
                                                  missing()))));
  const bool leased = std::ranges::any_of(commands, concerns_leases);
  metadata::ProposeDone decided = [this, leased,
                                   done = after_sweep(commands, std::move(done))](std::vector<Result<void>> results) {
    const bool made = std::any_of(results.begin(), results.end(), [](const auto& r) { return r.has_value(); });
    if (!made || stopped_) return done(std::move(results));
    const raft::Index index = core()->commit_index();
    std::function<void()> answer = [done, results = std::move(results)] { done(results); };
    if (!leased) return fence_.wait(index, std::move(answer));
    fence_.wait(index, [this, index, at = links_.loop.exact_clock().steady_ms(), answer = std::move(answer)]() mutable {
      leases_->wait(index, at, std::move(answer));
    });
  };
  // With a lease, this node has applied every removal that has been answered. A repetition needs no commit then. It
  // still waits for the fence, because the other nodes may not have applied the original yet.
  if (proposer_.idle() && core() != nullptr && leases_->is_held() && only_repeat(commands, links_.owner.catalogue(), *core()))
    links_.loop.defer([this, alive = std::weak_ptr<char>(alive_), decided = std::move(decided), count = commands.size()] {
      if (alive.expired()) return;
      decided(std::vector<Result<void>>(count));
      links_.loop.want_turn();
    });
  else
    proposer_.submit(commands, std::move(decided), metadata::Deadline::normal, requester);
  arm();
}

/// A deletion is answered when this node has freed its parts. If its client then declares the name again, that command
/// need not wait in the log, where it would hold up the commands of all other clients.
metadata::ProposeDone MetadataGroup::after_sweep(const std::vector<metadata::Command>& commands, metadata::ProposeDone done) {
  using namespace metadata;
  if (commands.empty() || !is_one_of<DeleteVhost, DeleteExchange, DeleteQueue>(commands.back())) return done;
  return [this, deletion = commands.back(), done = std::move(done)](std::vector<Result<void>> results) {
    if (stopped_ || !has_remains_of(links_.owner.catalogue(), deletion)) return done(std::move(results));
    sweeping_.emplace_back(deletion, [done, results = std::move(results)] { done(results); });
  };
}

void MetadataGroup::answer_swept() {
  for (auto& waiter : std::exchange(sweeping_, {})) {
    if (!stopped_ && has_remains_of(links_.owner.catalogue(), waiter.first))
      sweeping_.push_back(std::move(waiter));
    else
      waiter.second();
  }
}

void MetadataGroup::serve() {
  std::vector<raft::NodeId> members;
  for (const auto& [id, member] : links_.owner.catalogue().members()) members.push_back(raft::NodeId(id));
  fence_.serve(members);
}

bool MetadataGroup::may_be_behind() const { return !stopped_ && !(alone() && leads()); }

void MetadataGroup::catch_up(std::function<void(bool)> done) {
  if (majority_is_lost()) return links_.loop.defer([done = std::move(done)] { done(false); });
  replica_->read(kMetadataGroup, [&loop = links_.loop, done = std::move(done)](const Result<raft::Index>& read) {
    loop.defer([done, sure = read.has_value()] { done(sure); });  // the answer comes inside the group's turn
  });
  arm();
}

void MetadataGroup::turn(bool all) {
  if (stopped_) return;
  const std::size_t most = all ? SIZE_MAX : replica::ReplicaNode::kGroupsPerTurn;
  proposer_.flush();
  replica_->turn(most);
  // Outcomes carried out in there may have made room for what waits.
  proposer_.flush();
  replica_->turn(most);
  if (!all) repair_->tick();
  if (const raft::Core* group = core()) {
    machine_->collect_swept_rows();
    fence_.turn(group->applied_index(), steady_ms());
  }
  if (!sweeping_.empty()) answer_swept();
  leases_->turn();
  gate_.turn(no_majority_since_ != 0);
  if (!leases_->idle()) arm();
  if (!ticking_ && replica_->shared().need_clock()) arm();  // a queue has got company
}

void MetadataGroup::stop() {
  if (std::exchange(stopped_, true)) return;
  fence_.stop_serving();
  fence_.release_all();
  leases_->stop();
  gate_.stop();
  answer_swept();
  proposer_.fail_all(make_error(Errc::unavailable, "the node is stopping"));
}

bool MetadataGroup::alone() const {
  const raft::Core* group = core();
  return group != nullptr && group->config().members() == std::vector<raft::NodeId>{options_.self};
}

/// A group of one that has nothing to do needs no clock: an idle node sleeps.
void MetadataGroup::arm() {
  if (ticking_ || stopped_ || !has_group()) return;
  if (alone() && leads() && proposer_.idle() && leases_->idle() && !replica_->shared().need_clock()) return;
  ticking_ = true;
  links_.loop.after(kTick, [this, alive = std::weak_ptr<char>(alive_)] {
    if (alive.expired()) return;
    ticking_ = false;
    tick();
    arm();
  });
}

void MetadataGroup::tick() {
  if (stopped_) return;
  const Millis now = links_.loop.steady_ms();
  replica_->tick();
  guard_->tick();
  watch_majority(now);
  proposer_.tick();
  if (progress_ && now >= progress_at_) {
    progress_at_ = now + kProgressEvery;
    const std::string who = missing();
    progress_(who.empty() ? "the disc nodes have not elected a leader yet" : "no answer from " + who);
  }
  links_.loop.want_turn();
}

Millis MetadataGroup::without_majority_ms() const {
  return no_majority_since_ == 0 ? 0 : std::max<Millis>(1, links_.loop.steady_ms() - no_majority_since_);
}

bool MetadataGroup::outvoted() const {
  return without_majority_ms() >= options_.cluster_settings.suspect_max_ms &&
         membership::is_outvoted(config(), [this](raft::NodeId node) { return standings().can(node, membership::Ability::run); });
}

void MetadataGroup::watch_majority(Millis now) {
  const raft::Config config = this->config();
  const bool there = config.voters.empty() || membership::survival(config, standings(), membership::Ability::run).survives();
  if (there) {
    if (std::exchange(no_majority_since_, 0) != 0) gate_.turn(false);
    given_up_ = false;
    return;
  }
  if (no_majority_since_ == 0) no_majority_since_ = now;
  if (!majority_is_lost() || std::exchange(given_up_, true)) return;
  links_.log.warning(LogArea::cluster, "the cluster's metadata cannot be changed until {} is back", missing());
  proposer_.give_up();
}

void MetadataGroup::on_frame_consensus(raft::NodeId peer, std::shared_ptr<const std::string> bytes) {
  if (stopped_) return;
  replica_->on_frame(peer, std::move(bytes));
  links_.loop.want_turn();
  arm();
}

void MetadataGroup::on_frame_metadata(raft::NodeId peer, std::string_view bytes) {
  if (stopped_) return;
  const bool is_taken = leases_->on_frame(peer, bytes) ||
                        (metadata::Fence::is_frame(bytes) && fence_.on_frame(peer, bytes, steady_ms()));
  if (!is_taken) proposer_.on_frame(peer, bytes);
  links_.loop.want_turn();
}

void MetadataGroup::on_peer_up(raft::NodeId peer) {
  proposer_.on_peer_up(peer);
  fence_.on_peer_up(peer);
}

void MetadataGroup::on_peer_down(raft::NodeId peer) {
  if (stopped_) return;
  body_links_->on_peer_down(peer);
  replica_->on_peer_down(peer);
  fence_.on_peer_down(peer);
  links_.loop.want_turn();
}

// ---- membership ---------------------------------------------------------------------------------

raft::NodeId MetadataGroup::leader() const { return core() != nullptr ? core()->leader() : raft::kNoNode; }

std::uint64_t MetadataGroup::incarnation_of(raft::NodeId member) const {
  return std::max(replica_->peers().incarnation(member), machine_ == nullptr ? 0 : machine_->incarnation_of(member.value));
}

bool MetadataGroup::leads() const { return core() != nullptr && core()->effective(); }

raft::Config MetadataGroup::config() const { return core() != nullptr ? core()->config() : raft::Config{}; }

Result<void> MetadataGroup::change_config(const raft::Config& target) {
  if (core() == nullptr) return make_error(Errc::not_found, "this node has no metadata");
  auto changed = replica_->change_config(kMetadataGroup, core()->term(), target);
  arm();
  if (!changed) return changed.error();
  return {};
}

// ---- metadata::ProposerLink -----------------------------------------------------------------------

void MetadataGroup::append(raft::Term term, std::string batch, std::function<void(const Error&)> failed) {
  replica_->propose(kMetadataGroup, term, {raft::Slice::of(std::move(batch))},
                    [failed = std::move(failed)](const Result<raft::Index>& result) {
                      if (!result) failed(result.error());
                    });
}

void MetadataGroup::send(raft::NodeId to, std::string frame) {
  if (links_.metadata == nullptr) return;
  body_links_->counts().sent(references::Purpose::metadata) += frame.size();
  links_.metadata->send(to, std::move(frame));
}

std::optional<std::uint64_t> MetadataGroup::applied_sequence(std::uint64_t origin,
                                                             std::uint64_t incarnation) const {
  return machine_->applied_sequence(origin, incarnation);
}

std::string MetadataGroup::missing() const {
  std::string out;
  for (const raft::NodeId voter : config().members()) {
    if (voter == options_.self || !config().is_voter(voter) || !replica_->peers().suspected(voter)) continue;
    const std::string name = options_.name_of ? options_.name_of(voter) : "";
    out += (out.empty() ? "" : ", ") + (name.empty() ? fmt::format("node {:x}", voter.value) : name);
  }
  return out;
}

}  // namespace warren::server
