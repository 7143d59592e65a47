#include "cluster/replica/replica_node.h"

#include "base/bytes.h"
#include "cluster/raft/mutant.h"
#include "cluster/replica/body_exchange.h"
#include "cluster/replica/copy_repair.h"
#include "cluster/replica/health/health_monitor.h"
#include "cluster/replica/pacer.h"
#include "cluster/replica/reads/read_ahead_store.h"
#include "cluster/replica/reads/row_sweeper.h"
#include "cluster/replica/rollback_guard.h"
#include "storage/api/scrub.h"

#include <algorithm>
#include <limits>

namespace warren::replica {

using storage::GroupUid;
using storage::Keyspace;

namespace {

bool brings_queue_data(const GroupMessage& m) {
  const auto* append = std::get_if<raft::Append>(&m.message.payload);
  return m.group != kMetadataGroup &&
         (append != nullptr ? !append->entries.empty() : std::holds_alternative<raft::SnapshotChunk>(m.message.payload));
}

}  // namespace

const char* frame_refusal_name(FrameRefusal refusal) {
  switch (refusal) {
    case FrameRefusal::malformed: return "malformed";
    case FrameRefusal::foreign_version: return "foreign_version";
    case FrameRefusal::wrong_cluster: return "wrong_cluster";
    case FrameRefusal::wrong_destination: return "wrong_destination";
    case FrameRefusal::stale_incarnation: return "stale_incarnation";
    case FrameRefusal::unknown_group: return "unknown_group";
    case FrameRefusal::not_the_sender: return "not_the_sender";
    case FrameRefusal::count: break;
  }
  return "unknown";
}

ReplicaNode::ReplicaNode(const ReplicaOptions& options, storage::Store& store,
                         storage::Committer& committer, Transport& transport, const Clock& clock,
                         Logger& logger, Post post, std::function<void()> wake,
                         std::function<void(const Error&)> on_fatal)
    : options_(options),
      store_(store),
      committer_(committer),
      transport_(transport),
      clock_(clock),
      logger_(logger),
      post_(std::move(post)),
      wake_(std::move(wake)),
      on_fatal_(std::move(on_fatal)),
      peers_(options.liveness),
      shared_(options.self),
      context_{store, peers_, logger, {}, {}, options.group, {}},
      pacer_(std::make_unique<Pacer>(Pacer::Links{groups_, peers_, clock, options_.raft, context_,
                                                  [this](Group& group) { touch(group); },
                                                  [this] { this->wake(); }},
                                     options.pacing, options.seed)),
      health_(make_health_monitor()) {
  options_.raft.self = options.self;
  auto raft = std::make_shared<raft::Options>(options.raft);
  raft->self = options.self;
  raft->seed = options.seed;
  auto patient = std::make_shared<raft::Options>(*raft);
  patient->prompt_commit = false;
  patient->paced = patient->quiet;
  context_.raft = std::move(raft);
  context_.patient_raft = std::move(patient);
  context_.next_ticket = Prng(options.incarnation ^ options.self.value * 0x9E3779B97F4A7C15ULL).next();
  context_.new_uid = [this](GroupUid group, storage::WriteBatch& batch) { return new_uid(group, batch); };
  context_.touch = [this](GroupUid uid) {
    if (Group* group = find(uid)) touch(*group);
  };
  context_.sweeper = std::make_shared<RowSweeper>(store, committer);
}

ReplicaNode::~ReplicaNode() { *alive_ = false; }

Result<void> ReplicaNode::load(const MachineFactory& factory) {
  if (auto promises = load_promises(); !promises) return promises;
  if (context_.repair != nullptr)
    if (auto former = context_.repair->load(); !former) return former;
  auto [from, to] = group_key_range();
  auto rows = store_.scan(Keyspace::hard_state, from, to);
  if (!rows) return rows.error();
  const ReadAheadStore in_order(store_);
  for (; (*rows)->valid(); (*rows)->next()) {
    std::string_view key = (*rows)->key();
    std::string_view value = (*rows)->value();
    auto group_uid = group_of_key(key);
    if (!group_uid) continue;
    GroupUid uid = *group_uid;
    if (uid == 0) {
      if (value.size() != 8) return make_error(Errc::corruption, "uid allocator: malformed");
      last_local_uid_ = load_be<std::uint64_t>(value.data());
      continue;
    }
    auto record = decode_record(value);
    if (!record && WARREN_MUTANT(18)) {
      GroupRecord fresh;
      fresh.log_uid = last_local_uid_ + 1'000'000;
      record = fresh;
    }
    // Unreadable is never "nothing here": the operator or the peers decide, not we.
    if (!record) return record.error();
    if (auto added = add(uid, *record, factory(uid), &in_order); !added) return added;
  }
  if (auto status = (*rows)->status(); !status) return status;
  if (auto swept = sweep_orphans(); !swept) return swept;
  if (options_.owns_floors) store_.floors_loaded();
  return {};
}

Result<void> ReplicaNode::load_promises() {
  const auto [from, to] = promise_key_range();
  auto rows = store_.scan(Keyspace::hard_state, from, to);
  if (!rows) return rows.error();
  for (; (*rows)->valid(); (*rows)->next()) {
    if ((*rows)->key().size() != 9) continue;
    auto promise = decode_promise((*rows)->value());
    if (!promise) return promise.error();
    promises_[load_be<std::uint64_t>((*rows)->key().data() + 1)] = *promise;
  }
  return (*rows)->status();
}

/// Rows of snapshots that were never finished.
Result<void> ReplicaNode::sweep_orphans() {
  std::vector<GroupUid> used;
  for (const auto& [uid, group] : groups_)
    for (const GroupUid kept : {group->record().log_uid, group->record().staging_uid})
      if ((kept & kLocalUid) != 0) used.push_back(kept);
  if (context_.repair != nullptr) context_.repair->add_used_logs(used);
  std::sort(used.begin(), used.end());
  Turn turn;
  if (auto erased = erase_orphans(store_, used, turn.batch); !erased) return erased;
  if (!turn.batch.empty()) submit(turn);
  return {};
}

Result<void> ReplicaNode::add(GroupUid uid, const GroupRecord& record,
                              std::unique_ptr<StateMachine> machine, const storage::Store* from) {
  const auto promise = promises_.find(uid);
  const raft::LogEnd promised = promise == promises_.end() ? raft::LogEnd{} : promise->second.end;
  auto group = Group::open(context_, uid, record, promised, machine, clock_.steady_ms(), from);
  if (!group && context_.repair != nullptr) return context_.repair->hold(uid, record, std::move(machine), group.error());
  if (!group) return group.error();
  Group& added = groups_.put(uid, std::move(*group));
  if (promise != promises_.end() && promise->second.vote == raft::kForgottenVote)
    added.core().recall_term(promise->second.term);
  shared_.update(uid, added.core(), added.share);
  pacer_->add(added);
  touch(added);
  return {};
}

Result<void> ReplicaNode::found(GroupUid uid, const raft::Config& config,
                                std::unique_ptr<StateMachine> machine) {
  if (uid == 0 || (uid & kLocalUid) != 0) {
    return make_error(Errc::invalid_argument, "group: uid is reserved");
  }
  if (groups_.contains(uid)) return make_error(Errc::already_exists, "group: already on this node");
  if (auto checked = raft::check_config(config); !checked) return checked;
  GroupRecord record;
  if (config.members().empty()) {
    // It may have been here before, and the log it had then goes only with time.
    record.log_uid = new_uid(uid, founded_);
    if (const auto promise = promises_.find(uid); promise != promises_.end())
      record.hard = raft::HardState{promise->second.term, promise->second.vote, 0};
  } else {
    // The keys that a damaged block may have held can include uids that were not in use yet.
    const bool among_lost = context_.repair != nullptr && store_.is_lost(Keyspace::queue_state, row_key(uid, ""));
    record.log_uid = among_lost ? new_uid(uid, founded_) : uid;
    record.base = raft::LogBase{1, 1, config, 1};
    record.hard = raft::HardState{1, raft::kNoNode, 1};
  }
  if (auto added = add(uid, record, std::move(machine), nullptr); !added) return added;
  founded_.put(Keyspace::hard_state, group_key(uid), encode_record(record));
  return {};
}

Result<void> ReplicaNode::join(GroupUid uid, std::unique_ptr<StateMachine> machine) {
  return found(uid, raft::Config{}, std::move(machine));
}

Result<void> ReplicaNode::open(GroupUid uid, std::unique_ptr<StateMachine> machine) {
  auto row = store_.get(Keyspace::hard_state, group_key(uid));
  if (!row) return row.error();
  if (!*row) return make_error(Errc::not_found, "group: no record");
  auto record = decode_record(**row);
  if (!record) return record.error();
  return add(uid, *record, std::move(machine), &store_);
}

void ReplicaNode::remove(GroupUid uid) {
  storage::WriteBatch batch;
  if (promises_.erase(uid) != 0) batch.erase(Keyspace::hard_state, promise_key(uid));
  drop(uid, std::move(batch));
}

void ReplicaNode::leave(GroupUid uid) {
  const raft::Core* core = this->core(uid);
  const ClosedCopy* closed = context_.repair == nullptr ? nullptr : context_.repair->closed(uid);
  if (core == nullptr && closed == nullptr) return;
  Promise& promise = promises_[uid];
  if (core != nullptr) {
    promise = {core->term(), core->vote(), core->promised()};
  } else {
    promise.raise(closed->record.hard.term, closed->record.hard.vote);
    promise.end = std::max(promise.end, closed->survey.end);
  }
  storage::WriteBatch batch;
  batch.put(Keyspace::hard_state, promise_key(uid), encode_promise(promise));
  drop(uid, std::move(batch));
}

/// The group goes with `batch`.
void ReplicaNode::drop(GroupUid uid, storage::WriteBatch batch) {
  Turn turn;
  turn.batch = std::move(batch);
  if (context_.repair != nullptr) context_.repair->drop(uid, turn);
  std::shared_ptr<Group> group = groups_.take(uid);
  if (!group) return turn.batch.empty() ? void() : submit(turn);
  shared_.remove(uid, group->share);
  pacer_->remove(*group);
  group->fail_all(make_error(Errc::not_found, "the group was removed"));
  turn.batch.erase(Keyspace::hard_state, group_key(uid));
  discard_log(context_, group->record().log_uid, turn);
  turn.durable.push_back([group] {});  // Its earlier writes still refer to it.
  submit(turn);
}

/// An exception ends the node, although the caller may confine those of its own code.
Result<raft::Slice> ReplicaNode::entry(GroupUid uid, raft::Index index, EntryLoader& loader) const noexcept {
  const Group* group = find(uid);
  if (group == nullptr) return make_error(Errc::not_found, "group: not on this node");
  auto entry = group->entry_at(index, loader);
  if (entry) return loader.mode() == EntryLoader::Mode::runs ? std::move(entry->body) : entry->body.joined();
  if (is_being_read(entry.error())) return entry.error();
  // A machine whose log is what it keeps has other readers, so one lost entry only holds up those who want it.
  const bool waits = context_.repair != nullptr && context_.repair->is_unreadable(uid, index) &&
                     (!context_.repair->is_lost(uid, index) ||
                      find(uid)->machine().live_from() != StateMachine::kNone);
  if (!waits && context_.repair != nullptr) context_.repair->on_loss_reported(*group, index);
  return waits ? make_error(Errc::unavailable, "log: the entry is being repaired") : entry.error();
}

Result<raft::Slice> ReplicaNode::entry(GroupUid uid, raft::Index index) const {
  EntryLoader blocking(EntryLoader::Mode::blocking);
  return entry(uid, index, blocking);
}

const raft::Core* ReplicaNode::core(GroupUid uid) const {
  Group* group = find(uid);
  return group ? &group->core() : nullptr;
}

StateMachine* ReplicaNode::machine(GroupUid uid) {
  Group* group = find(uid);
  return group ? &group->machine() : nullptr;
}

std::vector<GroupUid> ReplicaNode::groups(GroupUid after, std::size_t most) const {
  std::vector<GroupUid> out;
  for (auto at = groups_.upper_bound(after); at != groups_.end() && out.size() < most; ++at) out.push_back(at->first);
  return out;
}

/// The metadata never waits behind queues.
void ReplicaNode::touch(Group& group) {
  if (!std::exchange(group.dirty, true))
    group.uid() == kMetadataGroup ? dirty_.push_front(group.uid()) : dirty_.push_back(group.uid());
  wake();
}

void ReplicaNode::wake() {
  if (!std::exchange(woken_, true)) wake_();
}

void ReplicaNode::propose(GroupUid uid, raft::Term term, std::vector<raft::Slice> bodies,
                          ProposeDone done) {
  Group* group = find(uid);
  if (!group || failed_) return done(make_error(Errc::not_found, "no such group on this node"));
  if (context_.guard != nullptr) context_.guard->on_proposal(uid, bodies);
  advance(*group, clock_.steady_ms());
  pacer_->note_proposal(*group, clock_.steady_ms());
  group->propose(term, std::move(bodies), std::move(done));
  touch(*group);
}

void ReplicaNode::read(GroupUid uid, ReadDone done) noexcept {
  Group* group = find(uid);
  if (!group || failed_) return done(make_error(Errc::not_found, "no such group on this node"));
  group->read(std::move(done), clock_.steady_ms() + options_.read_timeout_ms);
  touch(*group);
}

Result<void> ReplicaNode::transfer(GroupUid uid, raft::NodeId to) {
  Group* group = find(uid);
  if (!group) return make_error(Errc::not_found, "no such group on this node");
  const bool disc_stalls = committer_.stalled_ms() >= options_.stall_transfer_ms;
  if (!disc_stalls && pacer_->defers_transfer(uid, to)) return {};
  touch(*group);
  advance(*group, clock_.steady_ms());
  if (!disc_stalls) pacer_->before_transfer(uid);
  return group->core().transfer(to, disc_stalls);
}

Result<raft::Index> ReplicaNode::change_config(GroupUid uid, raft::Term term,
                                               const raft::Config& target) {
  Group* group = find(uid);
  if (!group) return make_error(Errc::not_found, "no such group on this node");
  touch(*group);
  advance(*group, clock_.steady_ms());
  return group->core().change_config(term, target);
}

Result<void> ReplicaNode::go_on_alone(GroupUid uid) {
  Group* group = find(uid);
  if (!group) return make_error(Errc::not_found, "no such group on this node");
  advance(*group, clock_.steady_ms());
  auto begun = group->core().go_on_alone();
  touch(*group);
  return begun;
}

void ReplicaNode::on_frame(raft::NodeId peer, std::shared_ptr<const std::string> bytes) {
  if (failed_ || health_->on_frame(peer, *bytes)) return;
  if (context_.repair != nullptr && is_repair_frame(*bytes)) {
    if (!context_.repair->on_frame(peer, bytes)) refuse(FrameRefusal::malformed, peer, 0);
    return;
  }
  if (context_.guard != nullptr && is_rollback_frame(*bytes))
    return context_.guard->on_frame(peer, *bytes) ? void() : refuse(FrameRefusal::malformed, peer, 0);
  auto frame = context_.bodies != nullptr ? context_.bodies->decode(peer, bytes) : decode_frame(bytes);
  if (!frame) {
    bool foreign = frame.error().code == Errc::unsupported;
    return refuse(foreign ? FrameRefusal::foreign_version : FrameRefusal::malformed, peer, 0);
  }
  const FrameHead& head = frame->head;
  if (head.cluster != options_.cluster) return refuse(FrameRefusal::wrong_cluster, peer, 0);
  if (head.to != options_.self) return refuse(FrameRefusal::wrong_destination, peer, 0);
  if (head.from != peer) return refuse(FrameRefusal::not_the_sender, peer, 0);
  Millis now = clock_.steady_ms();
  const bool known = peers_.incarnation(peer) != 0;
  switch (peers_.on_frame(peer, head.incarnation, now)) {
    case PeerTable::Life::stale: return refuse(FrameRefusal::stale_incarnation, peer, 0);
    case PeerTable::Life::same: break;
    case PeerTable::Life::restarted: pacer_->on_restarted(peer, known); break;
  }
  if (frame->heartbeat) {
    refresh_digests();
    Frame answer;
    answer.reply = peers_.on_heartbeat(peer, *frame->heartbeat, now);
    send(peer, std::move(answer));
  }
  if (frame->reply) {
    refresh_digests();
    peers_.on_reply(peer, *frame->reply, now);
  }
  if (context_.guard != nullptr && !context_.guard->admits(peer, head.incarnation)) return;
  // The committer would make the loop wait for the disc. The leaders send the entries again.
  if (committer_.is_nearly_full() && health_->disc_stalls()) std::erase_if(frame->messages, brings_queue_data);
  for (GroupMessage& m : frame->messages) {
    Group* group = find(m.group);
    if (!group) {
      refuse(FrameRefusal::unknown_group, peer, m.group);
    } else if (m.message.from != peer || m.message.to != options_.self) {
      refuse(FrameRefusal::not_the_sender, peer, m.group);
    } else if (context_.repair == nullptr || !context_.repair->is_paused(m.group, now)) {
      pacer_->before_message(*group, m.message, now);
      group->step(std::move(m.message), now);
      if (auto why = group->core().take_refusal(); why != raft::Refusal::count) {
        count_refusal(untrue_[static_cast<std::size_t>(why)], raft::refusal_name(why), peer, m.group);
        if (why == raft::Refusal::lost_entries) note_lost_entries(peer, *group);
        // Under this node's own id stand the entries that it has committed and that the other members lost.
        if (why == raft::Refusal::committed_conflict)
          lost_entries_.try_emplace(options_.self, LostEntries{m.group, group->core().commit_index(), 1});
      }
      touch(*group);
    }
  }
}

void ReplicaNode::refuse(FrameRefusal why, raft::NodeId peer, GroupUid group) {
  count_refusal(refused_[static_cast<std::size_t>(why)], frame_refusal_name(why), peer, group);
}

void ReplicaNode::count_refusal(std::uint64_t& count, const char* reason, raft::NodeId peer, GroupUid group) {
  ++count;
  // The first and then every power of two: a noisy peer must not fill the log.
  if ((count & (count - 1)) == 0) {
    logger_.warning(LogArea::raft, "peer message refused reason={} peer={} group={} count={}",
                    reason, peer.value, group, count);
  }
}

void ReplicaNode::note_lost_entries(raft::NodeId peer, const Group& group) {
  const raft::Progress* progress = group.core().progress(peer);
  if (progress == nullptr || progress->lost() == 0) return;  // a learner: nothing was built on its word
  if (context_.repair != nullptr && context_.repair->source().is_rebuilding(peer, group.uid(), clock_.steady_ms())) return;
  LostEntries& lost = lost_entries_[peer];
  if (++lost.groups > 1) return;
  lost.group = group.uid();
  lost.upto = progress->lost();
  logger_.error(LogArea::raft, "a member lost entries that it had acknowledged peer={} group={} upto={}: its disc lost "
                               "synced data, or an older copy of its files was restored", peer.value, lost.group, lost.upto);
}

void ReplicaNode::on_peer_down(raft::NodeId peer) {
  if (peers_.on_down(peer, clock_.steady_ms())) suspect(peer);
}

void ReplicaNode::fail_stop(const Error& error) {
  if (std::exchange(failed_, true)) return;
  logger_.error(LogArea::storage, "fail-stop node={} reason={}", options_.self.value, error.text);
  for (auto& [uid, group] : groups_) {
    group->core().write_failed();
    group->fail_all(make_error(Errc::unavailable, "this node stopped: " + error.text));
  }
  on_fatal_(error);
}

GroupUid ReplicaNode::new_uid(GroupUid group, storage::WriteBatch& batch) {
  std::string value;
  ByteWriter(value).u64(++last_local_uid_);
  batch.put(Keyspace::hard_state, allocator_key(), std::move(value));
  return group == kMetadataGroup ? last_local_uid_ | storage::kFirstVitalLog : last_local_uid_;
}

}  // namespace warren::replica
