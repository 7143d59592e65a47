// What a follower does: accept entries, stage a snapshot, ask the leader for a read index.
// Source: Raft thesis 3.5, 5.1-5.3, 6.4.
#include "base/assert.h"
#include "base/plumbing/probe.h"
#include "cluster/raft/core.h"
#include "cluster/raft/mutant.h"

#include <algorithm>

namespace warren::raft {

namespace {

/// The leader has an entry of `term` at `index`, where another one is committed here. That is so only when a member
/// lost what it had acknowledged. Terms never fall, so this shows also where the log is compacted.
template <class Log>
bool contradicts_commit(const Log& log, Index commit, Index index, Term term) {
  if (index == 0 || index > commit) return false;
  if (const auto own = log.term(index)) return *own != term;
  return term > log.term(commit).value_or(term);
}

}  // namespace

void Core::on_append(const Message& m, Append& append) {
  if (role_ == Role::leader) return refuse(Refusal::second_leader);
  if (leader_ != kNoNode && leader_ != m.from) return refuse(Refusal::second_leader);
  // A candidate that hears the winner of its own term gives way (paper 5.2).
  if (role_ != Role::follower) become_follower(hard_.term, m.from);
  if (!entries_valid(append)) return;
  leader_ = m.from;
  contact_ms_ = now_;
  restart_election_timer();
  told_commit_ = std::max(told_commit_, append.commit);
  const bool late = !pending_writes_.empty() && now_ - pending_writes_.front().since >= options_->heartbeat_ms;
  if (late && append.entries.empty() && now_ >= stand_back_until_) send(m.from, SignOfLife(append.echo));
  const auto contradicts = [this](const Entry& e) { return contradicts_commit(log_, hard_.commit, e.index, e.term); };
  if (contradicts_commit(log_, hard_.commit, append.prev_index, append.prev_term) ||
      (append.prev_index < hard_.commit && std::ranges::any_of(append.entries, contradicts)))
    return refuse(Refusal::committed_conflict);
  // A heartbeat names only what this member has synced. But a log that ends with an entry of this leader agrees
  // with the leader's log throughout.
  if (options_->prompt_commit && log_.last_term() == hard_.term && log_.matches(append.prev_index, append.prev_term))
    set_commit(append.commit);
  // An entry that is committed here is in the leader's log too.
  if (append.prev_index < hard_.commit) {
    Index known = hard_.commit;
    if (append.last_index <= known) return acknowledge(m.from, known, append.echo);
    std::erase_if(append.entries, [&](const Entry& e) { return e.index <= known; });
    append.prev_index = known;
    append.prev_term = log_.term(known).value_or(0);
  }
  if (!log_.matches(append.prev_index, append.prev_term)) return reject_append(m, append);
  // Valid in itself, but not behind what is committed here.
  if (!append.entries.empty() && append.entries.front().term < append.prev_term) return refuse(Refusal::wrong_term);
  Index match = append.last_index;
  for (const Entry& entry : append.entries) {
    if (entry.index > log_.last_index() || log_.matches(entry.index, entry.term)) continue;
    if (entry.index <= hard_.commit) return refuse(Refusal::committed_conflict);
    WARREN_PROBE("a follower replaces uncommitted entries");
    truncate_from(entry.index);
    break;
  }
  accept_entries(append);
  set_commit(WARREN_MUTANT(3) ? append.commit : std::min(append.commit, match));
  acknowledge(m.from, match, append.echo);
}

bool Core::entries_valid(const Append& append) {
  auto bad = [&](Refusal why) {
    refuse(why);
    return false;
  };
  if (append.prev_term > hard_.term) return bad(Refusal::wrong_term);
  if (append.last_index - append.prev_index != append.entries.size() ||
      append.last_index < append.prev_index) {
    return bad(Refusal::not_contiguous);
  }
  Index index = append.prev_index;
  Term term = append.prev_term;
  for (const Entry& entry : append.entries) {
    if (entry.index != ++index) return bad(Refusal::not_contiguous);
    if (entry.term < term || entry.term > hard_.term) return bad(Refusal::wrong_term);
    if (entry.body.size() > kMaxBodyBytes) return bad(Refusal::oversize);
    if (entry.kind == EntryKind::config && !decode_config(entry.body.bytes)) {
      return bad(Refusal::bad_config);
    }
    term = entry.term;
  }
  return true;
}

void Core::accept_entries(Append& append) {
  for (Entry& entry : append.entries) {
    if (entry.index > log_.last_index()) append_entry(std::move(entry));
  }
}

void Core::reject_append(const Message& m, const Append& append) {
  AppendReply reply;
  reply.prev_index = append.prev_index;
  reply.hint_index =
      log_.last_at_or_below_term(std::min(append.prev_index, log_.last_index()), append.prev_term);
  reply.hint_term = log_.term(reply.hint_index).value_or(0);
  reply.commit = hard_.commit;
  reply.echo = append.echo;
  send(m.from, reply);
}

void Core::acknowledge(NodeId to, Index match, const Echo& echo) {
  WARREN_ASSERT(role_ == Role::follower && match <= log_.last_index());
  AppendReply reply;
  reply.ok = true;
  // A confirm may wait for a learner. Any leader that it has elected since holds its promotion, and so these entries.
  const bool withholds = abstains(options_->self) && config_at(match).second->is_voter(options_->self);
  reply.match = withholds ? std::min(match, hard_.commit) : match;
  reply.commit = hard_.commit;
  reply.echo = echo;
  send(to, reply);
}

void Core::on_snapshot_chunk(const Message& m, SnapshotChunk& chunk) {
  if (role_ == Role::leader) return refuse(Refusal::second_leader);
  if (leader_ != kNoNode && leader_ != m.from) return refuse(Refusal::second_leader);
  if (role_ != Role::follower) become_follower(hard_.term, m.from);
  if (chunk.base.term > hard_.term) return refuse(Refusal::wrong_term);
  if (chunk.base.index == 0 || chunk.base.config_index > chunk.base.index) {
    return refuse(Refusal::impossible_index);
  }
  if (!check_config(chunk.base.config)) return refuse(Refusal::bad_config);
  if (chunk.body.bytes.size() > kMaxChunkBytes) return refuse(Refusal::oversize);
  leader_ = m.from;
  contact_ms_ = now_;
  restart_election_timer();
  told_commit_ = std::max(told_commit_, chunk.base.index);
  if (contradicts_commit(log_, hard_.commit, chunk.base.index, chunk.base.term)) return refuse(Refusal::committed_conflict);
  if (chunk.base.index <= hard_.commit || log_.matches(chunk.base.index, chunk.base.term)) {
    staging_.reset();
    set_commit(chunk.base.index);
    return acknowledge(m.from, chunk.base.index, Echo{});
  }
  bool same = staging_ && staging_->from == m.from && staging_->term == m.term &&
              staging_->transfer == chunk.transfer;
  if (!same) {
    if (chunk.number != 0) return send(m.from, SnapshotReply{chunk.transfer, 0});
    staging_ = std::make_unique<Staging>(
        Staging{m.from, m.term, chunk.transfer, 0, 0, std::nullopt, chunk.base});
  }
  // A crash, or a candidacy, fell between the last piece and the switch: it is stored once more, so that
  // whoever judges the whole does so again.
  bool whole = chunk.last && chunk.number + 1 == staging_->stored && chunk.base == staging_->base;
  if (whole && staging_->ordered == staging_->stored) {
    staging_->ordered = staging_->stored = chunk.number;
    staging_->last.reset();
  }
  // Out of order, or sent again: say what is wanted.
  if (chunk.number != staging_->ordered || staging_->last || !(chunk.base == staging_->base)) {
    return send(m.from, SnapshotReply{chunk.transfer, staging_->stored});
  }
  if (staging_->ordered - staging_->stored >= kMaxChunksInFlight) return;
  if (chunk.conflict > hard_.commit && chunk.conflict <= log_.last_index()) truncate_from(chunk.conflict);
  ++staging_->ordered;
  if (chunk.last) staging_->last = chunk.number;
  out().chunks.push_back({m.from, m.term, std::move(chunk)});
}

void Core::chunk_stored(NodeId from, std::uint64_t transfer, std::uint64_t number) {
  if (role_ == Role::stopped || !staging_) return;
  if (staging_->from != from || staging_->transfer != transfer || staging_->stored != number) return;
  // Another term may have begun; its leader starts its own transfer.
  if (staging_->term != hard_.term) return staging_.reset();
  ++staging_->stored;
  if (staging_->last == number) {
    // Who is about to stand keeps its log meanwhile; the leader sends the last piece again.
    if (role_ == Role::follower) finish_staging();
  } else {
    send(from, SnapshotReply{transfer, staging_->stored});
  }
  finish();
}

void Core::finish_staging() {
  WARREN_ASSERT(role_ == Role::follower);
  WARREN_ASSERT(staging_->stored == staging_->ordered && staging_->term == hard_.term);
  Staging staged = std::move(*staging_);
  staging_.reset();
  const LogBase& base = staged.base;
  if (base.index <= hard_.commit || log_.matches(base.index, base.term)) {
    // Our own log holds all of it, and perhaps acknowledged entries beyond: keep it.
    set_commit(base.index);
    return acknowledge(staged.from, base.index, Echo{});
  }
  writing().install = base;
  log_.reset(base.index, base.term);
  clip_pending(0);
  configs_.clear();
  configs_.emplace_back(base.config_index, base.config);
  hard_.commit = base.index;  // what is applied is still the old state: the shell says when it has restored the new one
  acknowledge(staged.from, base.index, Echo{});
}

void Core::on_snapshot_reply(const Message& m, const SnapshotReply&) {
  if (role_ != Role::leader) return;
  auto found = lead().progress.find(m.from);
  if (found == lead().progress.end()) return refuse(Refusal::not_member);
  // The shell that streams reads the numbers; for the core it is contact only through appends.
}

void Core::snapshot_failed(NodeId peer) {
  if (staging_ && staging_->from == peer) staging_.reset();
  if (role_ != Role::leader) return;
  auto found = lead().progress.find(peer);
  if (found == lead().progress.end() || found->second.state() != Progress::State::snapshot) return;
  found->second.probe();
  finish();
}

void Core::on_read_request(const Message& m, const ReadRequest& ask) {
  if (role_ != Role::leader) return send(m.from, ReadReply{ask.ticket, false, 0});
  if (!lead().progress.contains(m.from)) return refuse(Refusal::not_member);
  add_read(ask.ticket, m.from);
}

void Core::on_read_reply(const Message&, const ReadReply& reply) {
  out().reads.push_back({reply.ticket, reply.ok, reply.index});
}

}  // namespace warren::raft
