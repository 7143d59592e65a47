#include "cluster/replica/group.h"

#include "base/assert.h"
#include "base/plumbing/probe.h"
#include "cluster/raft/codec.h"
#include "cluster/raft/mutant.h"
#include "cluster/replica/body_exchange.h"
#include "cluster/replica/copy_repair.h"
#include "cluster/replica/machine_replay.h"
#include "cluster/replica/reads/row_sweeper.h"
#include "cluster/replica/snapshots/snapshot_receiver.h"
#include "storage/api/named_bodies.h"

#include <algorithm>
#include <iterator>

namespace warren::replica {

using raft::Index;
using storage::Keyspace;

namespace {

/// Whether this member leads, and the node of another member is taken for dead.
bool misses_a_member(const raft::Core& core, const PeerTable& peers) {
  const auto is_missed = [&](raft::NodeId node) { return core.progress(node) != nullptr && peers.suspected(node); };
  return std::ranges::any_of(core.config().voters, is_missed) || std::ranges::any_of(core.config().learners, is_missed);
}

/// The end of the shortest log among the followers that run and get entries.
Index slowest_match(const raft::Core& core, const PeerTable& peers) {
  Index slowest = std::numeric_limits<Index>::max();
  for (const raft::NodeId node : core.config().members()) {
    const raft::Progress* progress = core.progress(node);
    if (progress != nullptr && progress->state() != raft::Progress::State::snapshot && !peers.suspected(node))
      slowest = std::min(slowest, progress->match());
  }
  return slowest;
}

/// A member that clients wait for does not wait for its own disc, because a majority has the committed entries. They
/// stay in the cache until they are durable, and a checkpoint reaches the disc after them.
Index last_to_apply(const raft::Core& core, const StateMachine& machine, const LogCache& cache,
                    const GroupContext& context) {
  const Index stored = raft::apply_limit(core), committed = core.commit_index();
  if (stored == committed) return stored;
  // The metadata does not wait because the entries of queues do.
  const std::uint64_t most = context.options.unsynced_bytes;
  const bool runs_ahead = machine.followers_wait() ? cache.bytes() < most
                                                   : core.effective() && context.unsynced_bytes < most;
  // The owner acts on a new membership in ways that a restart must find explained in the log.
  return runs_ahead && core.config_at(committed).first <= stored ? committed : stored;
}

/// Nothing in it that another member, or this one after a loss of power, could miss. The machine judges by what it has
/// applied, so nothing else may be under way.
bool may_skip_sync(const raft::Write& write, const raft::Core& core, const GroupRecord& record, const StateMachine& machine) {
  const bool next = write.append.empty() || write.append.front().index == core.applied_index() + 1;
  const bool alone = core.config().single() && !core.config_pending() && next;
  const bool same_term = write.hard.term == record.hard.term && write.hard.vote == record.hard.vote;
  if (!alone || !same_term || write.install || write.truncate_from) return false;
  return std::all_of(write.append.begin(), write.append.end(), [&](const raft::Entry& entry) {
    return entry.kind == raft::EntryKind::data && machine.passes(entry.body);
  });
}

}  // namespace

void discard_log(GroupContext& context, storage::GroupUid log_uid, Turn& turn) {
  if (log_uid == 0) return;
  RowSweeper::mark(log_uid, turn.batch);
  turn.durable.emplace_back([&context, log_uid] { context.sweeper->sweep(log_uid); });
}

Result<std::unique_ptr<Group>> Group::open(GroupContext& context, storage::GroupUid uid,
                                           const GroupRecord& record, raft::LogEnd promised,
                                           std::unique_ptr<StateMachine>& machine, Millis now,
                                           const storage::Store* from) {
  std::unique_ptr<Group> group(new Group(context, uid, record, std::move(machine)));
  raft::Restored restored;
  Result<void> opened = from == nullptr ? Result<void>() : group->read_log(*from, restored);
  if (opened) opened = group->make_core(std::move(restored), promised, now);
  if (opened) opened = from == nullptr ? group->restore_machine(NoRows())
                                       : group->restore_machine(StoredRows(*from, record.log_uid, record.bare_to));
  if (const storage::GroupUid staging = group->record_.staging_uid; opened && staging != 0)
    if (!group->loads().staged.emplace(context.store, staging).add_stored()) group->loads_.reset();
  if (opened) return group;
  machine = std::move(group->machine_);
  return opened.error();
}

Result<void> Group::read_log(const storage::Store& from, raft::Restored& to) {
  return scan_log(from, record_, record_.base.index, [this, &to](const raft::Entry& entry) -> Result<void> {
    kept_.appended(entry);
    to.terms.push_back(entry.term);
    if (entry.kind != raft::EntryKind::config) return {};
    auto config = raft::decode_config(entry.body.bytes);
    if (!config) return config.error();
    to.configs.emplace_back(entry.index, std::move(*config));
    return {};
  });
}

/// `restored`: what the log says.
Result<void> Group::make_core(raft::Restored restored, raft::LogEnd promised, Millis now) {
  restored.hard = record_.hard;
  restored.base = record_.base;
  if (record_.staged) restored.staged = *record_.staged;
  restored.promised = promised;
  last_written_ = record_.base.index + restored.terms.size();
  std::uint64_t seed = context_.raft->seed ^ (uid_ * 0x9E3779B97F4A7C15ULL);
  const auto& options = machine_->followers_wait() ? context_.raft : context_.patient_raft;
  auto core = raft::Core::restore(options, seed, *this, context_.peers, std::move(restored), now);
  if (!core) return core.error();
  core_.emplace(std::move(*core));
  announced_term_ = core_->term();
  if (!core_->staging()) {
    record_.staging_uid = 0;  // its rows are swept by the node
    record_.staged.reset();
  }
  return {};
}

Result<void> Group::restore_machine(const RowSource& rows) {
  if (auto restored = machine_->restore(rows, record_.base.index); !restored) return restored;
  durable_live_ = live_entries(*machine_, record_.base.index);
  bytes_since_checkpoint_ = 0;
  if (is_replaying()) loads_->replay->next = record_.base.index + 1;
  set_floor(record_.base.index);
  if (!record_.base.config->voters.empty()) machine_->on_members(record_.base.config);
  return {};
}

std::uint64_t Group::bytes(Index index) const {
  // Read for its size, and kept to be sent in this turn: a guess would let a member that is far behind
  // have windows of any size.
  if (index > last_written_) return raft::kEntryOverhead;
  const auto entry = own_entry(index, true);
  if (entry) return entry->bytes();
  return is_being_read(entry.error()) ? 0 : raft::kEntryOverhead;  // whoever sends it meets the same error, and handles it
}

void Group::propose(raft::Term term, std::vector<raft::Slice> bodies, ProposeDone done) {
  std::size_t count = bodies.size();
  auto first = core_->propose(term, std::move(bodies));
  if (!first) return done(first.error());
  // The answer stands for the last of the batch: all before it are applied by then.
  proposals_.emplace(*first + count - 1, PendingProposal{core_->term(), std::move(done)});
}

void Group::read(ReadDone done, Millis deadline) {
  if (!reads_) reads_ = std::make_unique<Reads>();
  reads_->fresh.push_back({std::move(done), deadline});
}

void Group::step(raft::Message message, Millis now) {
  advance(*this, now);
  if (auto* reply = std::get_if<raft::SnapshotReply>(&message.payload)) {
    on_snapshot_reply(message, *reply, now);
  }
  if (auto* chunk = std::get_if<raft::SnapshotChunk>(&message.payload))
    chunk->conflict = SnapshotReceiver(*this).first_conflict(*chunk);
  core_->step(std::move(message));
}

void Group::tick(Millis now) {
  if (now >= core_->deadline()) core_->tick(now);
  if (reads_) expire_reads(now);
}

/// A read waits for its deadline through elections and lost answers; then it says so.
void Group::expire_reads(Millis now) {
  std::vector<ReadDone> late;
  auto take_late = [&](std::vector<PendingRead>& reads) {
    std::erase_if(reads, [&](PendingRead& read) {
      if (now < read.deadline) return false;
      late.push_back(std::move(read.done));
      return true;
    });
  };
  auto& asked = reads_->asked;
  for (auto at = asked.begin(); at != asked.end();) {
    std::vector<PendingRead>& waiting = at->second.reads;
    take_late(waiting);
    at = waiting.empty() ? asked.erase(at) : std::next(at);
  }
  std::erase_if(reads_->granted, [&](auto& item) {
    if (now < item.second.deadline) return false;
    late.push_back(std::move(item.second.done));
    return true;
  });
  if (reads_->empty()) reads_.reset();
  for (ReadDone& done : late) {
    done(make_error(Errc::timeout, core_->leader() == raft::kNoNode
                                       ? "read: the group has no leader"
                                       : "read: the leader or a majority did not answer in time"));
  }
}

Result<bool> Group::drain(Turn& turn, Millis now) {
  if (failure_) return *failure_;
  ask_reads(now);
  SnapshotReceiver receiver(*this);
  receiver.drop_refused(turn);
  raft::Output out = core_->take();
  for (raft::Write& write : out.writes) {
    if (core_->role() == raft::Role::leader)
      for (const raft::Entry& entry : write.append) context_.held_body.note(uid_, entry.body.tail, now);
    receiver.before_write(write, turn);
    submit(write, turn);
  }
  for (raft::Message& m : released_) turn.mail.push_back({uid_, std::move(m)});
  released_.clear();
  for (raft::Held& held : out.held) held_.push_back(std::move(held));
  for (raft::Message& m : out.now) {
    if (auto done = mail(std::move(m), turn); !done) return done.error();
  }
  for (const raft::ChunkOrder& order : out.chunks) receiver.stage(order, turn);
  for (const raft::SnapshotOrder& order : out.snapshots) begin_transfer(order.to, now);
  for (const raft::ReadAnswer& answer : out.reads) on_read_answer(answer, now);
  using Replayed = MachineReplay::Progress;
  const auto replayed = is_replaying() && !install_ ? MachineReplay::step(*this) : Replayed::done;
  if (!replayed) return replayed.error();
  const auto waits_for_entry = is_replaying() ? true : apply_ready();
  if (!waits_for_entry) return waits_for_entry.error();
  announce();
  release_reads();
  const auto prepares_checkpoint = maybe_checkpoint(turn);
  if (!prepares_checkpoint) return prepares_checkpoint.error();
  if (auto done = drive_transfers(turn, now); !done) return done.error();
  // A few bytes are not worth keeping: idle groups are many, and the store has them.
  constexpr std::uint64_t kTiny = 512;
  // A group of one member sends nothing, and has no timer that would empty its cache later.
  const bool wanted = cache_.bytes() > kTiny && !core_->config().single() &&
                      context_.cached_bytes <= context_.options.all_caches_bytes;
  std::uint64_t keep = wanted ? context_.options.cache_bytes : 0;
  // An eviction moves all entries that stay, so a full cache makes room for many turns at once.
  if (cache_.bytes() > keep) keep -= keep / 8;
  Index evictable = std::min(core_->applied_index(), core_->durable_index());
  if (cache_.bytes() > context_.options.cache_bytes && core_->role() == raft::Role::leader)
    evictable = context_.held_body.evictable(cache_, evictable,
                                             std::min(evictable, slowest_match(*core_, context_.peers)), now);
  cache_.evict(evictable, keep);
  // A member that returns gets its entries from the store, which knows the bodies that groups share.
  if (cache_.bytes() >= storage::kSharedBodyBytesMin && misses_a_member(*core_, context_.peers))
    cache_.evict(std::min(evictable, slowest_match(*core_, context_.peers)), 0);
  const bool completes_snapshot = receiver.run_checks(turn);
  if (loads_) load_entries();
  if (completes_snapshot || *prepares_checkpoint || *replayed == Replayed::more) return true;
  bool more = !install_ && !*waits_for_entry && core_->applied_index() < last_to_apply(*core_, *machine_, cache_, context_);
  if (more && context_.repair != nullptr) more = !context_.repair->is_unreadable(uid_, core_->applied_index() + 1);
  return more || !released_.empty() || (reads_ && !reads_->fresh.empty());
}

void Group::submit(raft::Write& write, Turn& turn) {
  WARREN_ASSERT(write.hard.term >= record_.hard.term);
  WARREN_ASSERT(write.hard.commit >= record_.hard.commit);
  // A member votes once in a term.
  WARREN_ASSERT(write.hard.vote == record_.hard.vote || write.hard.term > record_.hard.term ||
                record_.hard.vote == raft::kNoNode || WARREN_MUTANT(19));
  WARREN_ASSERT(!write.truncate_from || *write.truncate_from > record_.base.index);
  const bool lasting = turn.lasting || !may_skip_sync(write, *core_, record_, *machine_);
  if (loads_ && (write.install || write.truncate_from)) loads_->entries.reset();
  if (write.truncate_from) {
    for (Index i = *write.truncate_from; i <= last_written_; ++i) {
      turn.batch.erase(Keyspace::log, storage::log_key(record_.log_uid, i));
    }
    cache_.truncate(*write.truncate_from);
    record_.terms.truncate(*write.truncate_from);
    last_written_ = std::min(last_written_, *write.truncate_from - 1);
  }
  WARREN_ASSERT(write.append.empty() || write.append.front().index == last_written_ + 1);
  std::uint64_t bytes = 0;
  for (raft::Entry& entry : write.append) {
    put_entry(turn.batch, record_.log_uid, entry);
    record_.terms.append(entry.index, entry.term);
    kept_.appended(entry);
    last_written_ = entry.index;
    bytes += entry.bytes();
    cache_.append(entry);
  }
  bytes_since_checkpoint_ += bytes;
  context_.unsynced_bytes += bytes;
  WARREN_ASSERT(write.hard.commit <= last_written_);
  record_.hard = write.hard;
  put_record(turn);
  turn.lasting = lasting;
  const auto number = static_cast<std::uint32_t>(write.seq.value);
  if (!lasting) loose_ = std::max(number, 1U);
  turn.durable.push_back([this, seq = write.seq, lasting, number, bytes] {
    WARREN_ASSERT(context_.unsynced_bytes >= bytes);
    context_.unsynced_bytes -= bytes;
    if (lasting && static_cast<std::int32_t>(number - loose_) > 0) loose_ = 0;  // all before it lasts, too
    on_durable(seq);
  });
}

void Group::put_record(Turn& turn) {
  turn.lasting = true;
  record_.set_log_end(last_written_);
  turn.batch.put(Keyspace::hard_state, group_key(uid_), encode_record(record_));
}

Result<void> Group::mail(raft::Message message, Turn& turn) {
  if (auto* append = std::get_if<raft::Append>(&message.payload)) {
    WARREN_ASSERT(append->last_index == append->prev_index ||
                  (core_->role() == raft::Role::leader && append->last_index <= last_written_));
    if (loose_ != 0) return {};  // to a member that has just joined; sent again with the next heartbeat
    for (Index i = append->prev_index + 1; i <= append->last_index; ++i) {
      auto entry = own_entry(i, true);
      if (!entry && (is_repaired(entry.error()) || is_being_read(entry.error()))) return {};  // as if it were lost on its way
      if (!entry) return entry.error();
      // Other groups may be sending the same messages from their logs.
      if (!cache_.find(i) && entry->kind == raft::EntryKind::data && entry->body.tail.empty())
        entry->body = context_.read_tails.share(std::move(entry->body));
      append->entries.push_back(std::move(*entry));
    }
  }
  turn.mail.push_back({uid_, std::move(message)});
  return {};
}

Result<raft::Entry> Group::entry_at(Index index, EntryLoader& loader, bool to_send) const {
  if (const raft::Entry* entry = cache_.find(index)) return *entry;
  if (context_.store.reader() != nullptr && context_.repair != nullptr && context_.repair->is_unreadable(uid_, index))
    return make_error(Errc::corruption, "log: the entry is unreadable");  // The repair tries it again by itself.
  // Only the group's own loader is emptied when the log is cut, so other users get no entries ahead of the machine.
  const bool is_own = loads_ && loads_->entries && &*loads_->entries == &loader;
  const Index last = cache_.last_evicted(is_own ? last_written_ : core_->applied_index());
  auto entry = loader.get(context_.store, {record_.log_uid, record_.bare_to, index, last,
                                           to_send ? bodies_to_send(context_.bodies) : nullptr});
  if (!entry && is_repaired(entry.error())) context_.repair->on_unreadable(*this, index);
  return entry;
}

Result<raft::Entry> Group::own_entry(Index index, bool to_send) const {
  if (const raft::Entry* entry = cache_.find(index)) return *entry;
  if (!loads().entries) loads_->entries.emplace(EntryLoader::Mode::ahead);
  return entry_at(index, *loads_->entries, to_send);
}

/// Entries that were read ahead stay while a follower or the machine may still want them. The pacer's windows bound the groups.
void Group::load_entries() {
  if (std::optional<EntryLoader>& entries = loads_->entries) {
    entries->release_used();
    const bool is_wanted = (core_->role() == raft::Role::leader && (pacing.is_admitted || !pacing.is_paced)) ||
                           core_->applied_index() < core_->commit_index() || is_replaying();
    if (!entries->load(waker()) && (entries->empty() || !is_wanted)) entries.reset();
  }
  if (!loads_->entries && !loads_->staged && !loads_->check && !loads_->replay) loads_.reset();
}

void Group::on_durable(raft::WriteSeq seq) {
  core_->persisted(seq);
  auto waits = std::find_if(held_.begin(), held_.end(),
                            [&](const raft::Held& held) { return held.after > seq; });
  for (auto at = held_.begin(); at != waits; ++at) {
    // Of use to nobody any more, and the log it speaks of may have been replaced meanwhile.
    bool ask = std::holds_alternative<raft::Vote>(at->message.payload);
    bool stale = at->message.term < core_->term() || (ask && core_->role() != raft::Role::candidate);
    if (stale) WARREN_PROBE("a promise is outdated when its write ends");
    if (!stale) released_.push_back(std::move(at->message));
  }
  held_.erase(held_.begin(), waits);
  held_.rest();
  if (!install_ || install_->seq > seq) return;
  const storage::GroupUid staging_uid = std::exchange(install_, nullptr)->staging_uid;
  if (auto restored = SnapshotReceiver(*this).restore(staging_uid); !restored) {
    failure_ = std::make_unique<Error>(restored.error());
  } else {
    core_->applied(record_.base.index);  // not before: others are told what this member has carried out
  }
  if (WARREN_MUTANT(15)) skip_one_ = true;
}

/// Returns true if the next entry is being read.
Result<bool> Group::apply_ready() {
  if (install_ || failure_) return false;
  Index at = core_->applied_index();
  Index limit = std::min(last_to_apply(*core_, *machine_, cache_, context_), at + context_.options.apply_per_turn);
  WARREN_ASSERT(limit <= core_->commit_index());
  while (at < limit) {
    auto entry = own_entry(++at, false);
    if (!entry && is_being_read(entry.error())) return true;
    if (!entry && is_repaired(entry.error())) return false;
    if (!entry) return entry.error();
    if (loads_ && loads_->entries && context_.store.reader() == nullptr) loads_->entries->release_used();
    if (entry->kind == raft::EntryKind::data && !std::exchange(skip_one_, false)) {
      if (!entry->body.tail.empty() && !machine_->takes_tails()) entry->body = entry->body.joined();
      machine_->apply(Command{entry->index, entry->term, entry->body});
      if (machine_->unfinished()) return false;
    }
    core_->applied(at);
    if (entry->kind == raft::EntryKind::config) announce_members();
    auto found = proposals_.find(at);
    if (found == proposals_.end()) continue;
    PendingProposal pending = std::move(found->second);
    proposals_.erase(found);
    bool ours = pending.term == entry->term;
    pending.done(ours ? Result<Index>(at)
                      : make_error(Errc::conflict, "replaced by another leader's entry"));
  }
  return false;
}

/// The membership in force at what is applied here.
void Group::announce_members() {
  machine_->on_members(*core_->config_at(core_->applied_index()).second);
}

void Group::announce() {
  Leadership now{core_->term(), core_->leader(), core_->effective()};
  bool same = now.term == announced_term_ && now.leader == announced_leader_ &&
              now.effective == announced_effective_;
  bool deposed = now.term != announced_term_ || core_->role() != raft::Role::leader;
  if (deposed && !proposals_.empty()) {
    auto lost = std::exchange(proposals_, {});
    for (auto& [index, pending] : lost) {
      if (pending.term == core_->term() && core_->role() == raft::Role::leader) {
        proposals_.emplace(index, std::move(pending));
      } else {
        WARREN_PROBE("a proposal loses its leader");
        pending.done(make_error(Errc::unavailable, "leadership lost; the outcome is unknown"));
      }
    }
  }
  if (same) return;
  announced_term_ = now.term;
  announced_leader_ = now.leader;
  announced_effective_ = now.effective;
  machine_->on_leadership(now);
}

void Group::ask_reads(Millis now) {
  if (!reads_) return;
  // A repeat keeps its ticket, so that the first answer counts when it is only late.
  for (auto& [ticket, asked] : reads_->asked) {
    if (now < asked.again_ms) continue;
    WARREN_PROBE("a read is repeated");
    asked.again_ms = now + context_.options.read_retry_ms;
    core_->tick(now);
    core_->read(ticket);
  }
  if (reads_->fresh.empty()) return;
  // One round to the majority serves every read of this turn.
  core_->tick(now);
  std::uint64_t ticket = context_.next_ticket++;
  reads_->asked[ticket] = {now + context_.options.read_retry_ms, std::exchange(reads_->fresh, {})};
  core_->read(ticket);
}

void Group::on_read_answer(const raft::ReadAnswer& answer, Millis now) {
  if (!reads_) return;
  auto found = reads_->asked.find(answer.ticket);
  if (found == reads_->asked.end()) return;
  if (!answer.ok) {
    // No leader, or one that lost its place: most often there is a new one in a moment.
    constexpr Millis kPause = 40;
    found->second.again_ms = std::min(found->second.again_ms, now + kPause);
    return;
  }
  for (PendingRead& read : found->second.reads) {
    reads_->granted.emplace_back(answer.index, std::move(read));
  }
  reads_->asked.erase(found);
}

void Group::release_reads() {
  if (!reads_ || install_) return;
  std::vector<PendingRead> ready;
  std::erase_if(reads_->granted, [&](auto& item) {
    if (item.first > core_->applied_index()) return false;
    ready.push_back(std::move(item.second));
    return true;
  });
  if (reads_->empty()) reads_.reset();
  for (PendingRead& read : ready) read.done(core_->applied_index());
}

void Group::fail_all(const Error& error) {
  for (auto& [index, pending] : std::exchange(proposals_, {})) pending.done(error);
  auto reads = std::exchange(reads_, nullptr);
  if (!reads) return;
  for (PendingRead& read : reads->fresh) read.done(error);
  for (auto& [ticket, asked] : reads->asked) {
    for (PendingRead& read : asked.reads) read.done(error);
  }
  for (auto& [index, read] : reads->granted) read.done(error);
}

}  // namespace warren::replica
