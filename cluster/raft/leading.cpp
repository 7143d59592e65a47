// What a leader does: proposals, replication, commit, reads, membership, hand-over.
// Source: Raft thesis 3.5, 3.6.2, 3.10, 4.1-4.3, 6.4, 10.2.
#include "base/assert.h"
#include "base/free_memory.h"
#include "base/plumbing/probe.h"
#include "cluster/raft/core.h"
#include "cluster/raft/mutant.h"
#include "cluster/raft/quorum.h"

#include <algorithm>

namespace warren::raft {

namespace {

/// The last entry that a leader may send. A member that becomes the only voter goes on as soon as it has that
/// membership. The leader stores it first, or a loss of power would leave it believing that no commit is made without it.
Index last_to_send(const Core& leader) {
  const Index last = leader.log().last_index();
  const Config& config = leader.config();
  if (!leader.config_pending() || config.voters.size() != 1 || config.is_voter(leader.self())) return last;
  const Index entered = leader.config_at(last).first;
  return leader.durable_index() < entered ? entered - 1 : last;
}

/// A probed member gets no entries until it answers, which takes up to two of its syncs. Where clients wait for
/// the followers to apply, a slow disc must therefore not be taken for a lost message.
unsigned heartbeats_until_probe(const Options& options, Millis disc_ms) {
  if (!options.prompt_commit) return 1;
  return static_cast<unsigned>(std::min<Millis>(1 + 3 * disc_ms / options.heartbeat_ms, 255));
}

/// The heir syncs the last entries and then its vote, each perhaps behind another sync.
Millis syncs_of_heir(Millis disc_ms_before, Millis disc_ms_now) { return 4 * std::min(disc_ms_before, disc_ms_now); }

/// The heir has every entry, and only the leader's disc keeps them from being committed.
bool waits_for_own_disc(const Core& leader, NodeId heir) {
  const Progress* progress = leader.progress(heir);
  const Index last = leader.log().last_index();
  return progress != nullptr && progress->match() == last && std::max(leader.commit_index(), leader.durable_index()) < last;
}

}  // namespace

bool Core::effective() const {
  return role_ == Role::leader && lead().noop_index <= applied_;
}

bool Core::lease_valid(Millis now) const {
  return effective() && lead().transferee == kNoNode && majority_contact(std::max(now, now_), options_->lease_ms);
}

bool Core::vouched_for(Millis now) const {
  if (lease_valid(now)) return true;
  return effective() && lead().transferee == kNoNode && majority_contact_by(std::max(now, now_), [this](NodeId node) {
    const Millis answer = liveness_->round_trip_ms(node) + 2 * options_->heartbeat_ms;
    return std::max(options_->lease_ms, std::min(answer, 2 * options_->quorum_ms));
  });
}

bool Core::majority_contact(Millis now, Millis within) const {
  return majority_contact_by(now, [&](NodeId) { return within; });
}

template <class Within>
bool Core::majority_contact_by(Millis now, const Within& within) const {
  return has_quorum(config(), [&](NodeId node) {
    if (node == options_->self) return true;
    auto found = lead().progress.find(node);
    if (found == lead().progress.end() || abstains(node)) return false;
    // What the nodes proved to each other before we led says nothing about this leadership.
    Millis by_node = liveness_->confirmed_ms(node);
    if (by_node < lead().since) by_node = 0;
    Millis contact = std::max(found->second.confirmed_ms(), by_node);
    return contact != 0 && contact >= now - within(node);
  });
}

Result<Index> Core::propose(Term term, std::vector<Slice> bodies) {
  if (role_ != Role::leader || (hard_.term != term && !WARREN_MUTANT(12))) {
    return make_error(Errc::conflict, "not the leader of that term");
  }
  if (lead().transferee != kNoNode) return make_error(Errc::unavailable, "handing leadership over");
  if (bodies.empty()) return make_error(Errc::invalid_argument, "empty proposal");
  std::uint64_t bytes = 0;
  for (const Slice& body : bodies) {
    if (body.size() > kMaxBodyBytes) {
      return make_error(Errc::invalid_argument, "proposal is larger than allowed");
    }
    bytes += body.size() + kEntryOverhead;
  }
  if (lead().uncommitted_bytes > 0 && lead().uncommitted_bytes + bytes > options_->max_uncommitted_bytes) {
    return make_error(Errc::exhausted, "too many uncommitted bytes");
  }
  Index first = log_.last_index() + 1;
  for (Slice& body : bodies) append_own(EntryKind::data, std::move(body));
  send_all();
  finish();
  return first;
}

void Core::append_own(EntryKind kind, Slice body) {
  WARREN_ASSERT(role_ == Role::leader);
  Entry entry{log_.last_index() + 1, hard_.term, kind, std::move(body)};
  lead().uncommitted.emplace_back(entry.index, entry.bytes());
  lead().uncommitted_bytes += entry.bytes();
  append_entry(std::move(entry));
}

Result<Index> Core::change_config(Term term, const Config& target) {
  if (role_ != Role::leader || hard_.term != term) {
    return make_error(Errc::conflict, "not the leader of that term");
  }
  // Before the own first entry is committed an older change may still come back (thesis 4.1, erratum).
  if (lead().noop_index > hard_.commit) {
    return make_error(Errc::conflict, "the leader has not committed in its term yet");
  }
  if (config_pending()) return make_error(Errc::conflict, "a membership change is under way");
  if (lead().transferee != kNoNode) return make_error(Errc::unavailable, "handing leadership over");
  auto next = next_config(config(), target);
  if (!next) return next.error();
  append_own(EntryKind::config, Slice::of(encode_config(*next)));
  Index index = log_.last_index();
  follow_config();
  send_all();
  finish();
  return index;
}

Result<void> Core::go_on_alone() {
  const Config pair = config();
  if (role_ == Role::stopped || !votes_at_all() || pair.joint() || pair.voters.size() != 2 ||
      !pair.is_voter(options_->self)) {
    return make_error(Errc::conflict, "this member is not one of two voters");
  }
  // What takes this vote away may not be here yet: then the other one needed nobody to agree since.
  if (told_commit_ > log_.last_index()) {
    return make_error(Errc::conflict, "this member lacks entries that the other one has");
  }
  if (role_ == Role::leader) leave_leadership();
  // Nobody else leads this term: it would have needed our vote, which is ours.
  ++hard_.term;
  hard_.vote = options_->self;
  dirty_ = true;
  become_leader();
  std::vector<NodeId> listeners = pair.learners;
  for (NodeId node : pair.voters) {
    if (node != options_->self) listeners.push_back(node);
  }
  append_own(EntryKind::config,
             Slice::of(encode_config(make_config({options_->self}, std::move(listeners)))));
  follow_config();
  send_all();
  finish();
  return {};
}

void Core::follow_config() {
  WARREN_ASSERT(role_ == Role::leader);
  for (NodeId node : config().members()) {
    if (node != options_->self) lead().progress.try_emplace(node, Progress(log_.last_index() + 1));
  }
  if (WARREN_MUTANT(11)) return;
  auto& known = lead().progress;
  for (auto at = known.begin(); at != known.end();)
    at = config().is_member(at->first) ? std::next(at) : known.erase(at);
}

void Core::send_all() {
  for (auto& [node, progress] : lead().progress) send_entries(node, progress);
}

void Core::send_entries(NodeId to, Progress& progress) {
  WARREN_ASSERT(progress.match() < progress.next() && progress.next() <= log_.last_index() + 1);
  const Index end = last_to_send(*this);
  while (progress.next() <= end && progress.may_send(options_->inflight)) {
    if (options_->yields_catch_up && progress.next() <= hard_.commit &&
        progress.inflight_bytes() >= catch_up_window(liveness_->round_trip_ms(to), lead().uncommitted_bytes))
      return;
    Index prev = progress.next() - 1;
    auto prev_term = log_.term(prev);
    if (!prev_term) {
      WARREN_ASSERT(prev < log_.base_index());
      progress.start_snapshot();
      out().snapshots.push_back({to});
      return;
    }
    std::uint64_t bytes = 0;
    Index last = prev;
    for (std::uint64_t size = 0; last < end && (size = size_of(last + 1)) != 0; ++last) {
      if (last > prev && bytes + size > options_->max_append_bytes) break;
      bytes += size;
    }
    if (last == prev) return;
    send(to, Append{prev, *prev_term, last, hard_.commit, Echo{lead().round, now_}, {}});
    progress.sent(last, bytes);
  }
}

void Core::send_heartbeat(NodeId to, Progress& progress) {
  Index prev = progress.state() == Progress::State::probe ? progress.next() - 1 : progress.match();
  auto prev_term = log_.term(prev);
  // Where our log no longer reaches, index 0 always fits: contact without a claim.
  if (!prev_term || progress.state() == Progress::State::snapshot) {
    prev = 0;
    prev_term = 0;
  }
  send(to, Append{prev, *prev_term, prev, hard_.commit, Echo{lead().round, now_}, {}});
}

void Core::heartbeat_round(bool all) {
  ++lead().round;
  for (auto& [node, progress] : lead().progress) {
    bool behind = progress.match() < log_.last_index() || progress.commit() < hard_.commit;
    bool vouched = now_ - liveness_->confirmed_ms(node) < 2 * options_->heartbeat_ms;
    if (all || behind || !vouched || !options_->quiet) send_heartbeat(node, progress);
  }
}

/// Answers need their time on the way, too: what counts is how long none has come. A link that is full may stand still for
/// seconds and go on; then nobody gains by an election.
bool Core::hears_majority() const {
  const auto is_present = [this](NodeId node) { return node == options_->self || liveness_->present_ms(node) != 0; };
  if (options_->paced && now_ - lead().resumed_at < options_->quorum_ms && has_quorum(config(), is_present)) return true;
  return majority_contact_by(now_, [this](NodeId node) {
    const Millis way = liveness_->crowded(node) ? 4 * options_->quorum_ms
                                                : std::min(liveness_->round_trip_ms(node), options_->quorum_ms);
    return std::max(options_->quorum_ms, 2 * liveness_->patience_ms(node)) + way;
  });
}

void Core::tick_leader() {
  if (const NodeId heir = lead().transferee; heir != kNoNode && (lead().resigns || !waits_for_own_disc(*this, heir)) &&
      now_ >= lead().transfer_until + syncs_of_heir(lead().heir_disc_ms, liveness_->disc_ms(heir))) {
    WARREN_PROBE("a transfer of leadership times out");
    lead().transferee = kNoNode;
    if (lead().resigns) {
      send(heir, TimeoutNow{});
      return step_down(4 * options_->quorum_ms);  // Its log may be the longest, so it would win again.
    }
  }
  if (now_ - lead().heartbeat_at > options_->heartbeat_ms) lead().resumed_at = now_;
  if (now_ - lead().since >= options_->quorum_ms && !hears_majority()) {
    WARREN_PROBE("a leader without a majority steps down");
    return become_follower(hard_.term, kNoNode);
  }
  if (now_ < lead().heartbeat_at) return;
  lead().heartbeat_at = now_ + options_->heartbeat_ms;
  for (auto& [node, progress] : lead().progress)
    if (!liveness_->crowded(node)) progress.heartbeat(heartbeats_until_probe(*options_, liveness_->disc_ms(node)));
  heartbeat_round(!lead().reads.empty());
}

void Core::on_append_reply(const Message& m, const AppendReply& reply) {
  if (role_ != Role::leader) return;
  auto found = lead().progress.find(m.from);
  if (found == lead().progress.end()) return refuse(Refusal::not_member);
  Progress& progress = found->second;
  if (reply.match > log_.last_index() || reply.echo.sent_ms > now_ || reply.echo.round > lead().round) {
    // It has committed more than this log holds. The next heartbeat names the end of this log, which shows it the conflict.
    const bool ahead = reply.ok && reply.commit > log_.last_index() && progress.state() == Progress::State::probe;
    if (ahead && progress.lost() == 0) progress = Progress(log_.last_index() + 1);
    return refuse(Refusal::impossible_index);
  }
  const Echo proof = abstains(m.from) ? Echo{} : reply.echo;
  progress.confirmed(proof.round, proof.sent_ms, reply.commit);
  if (reply.ok) {
    bool behind_log = progress.state() == Progress::State::snapshot;
    bool news = progress.accepted(reply.match, lead().round);
    if (behind_log && reply.match >= log_.base_index()) progress.probe(), progress.accepted(reply.match, lead().round);
    if (news) {
      const Index before = hard_.commit;
      maybe_commit();
      // It was too late for the prompt of the commit, which claimed only what it had confirmed.
      if (role_ == Role::leader && hard_.commit == before && reply.commit < std::min(reply.match, before))
        prompt(m.from, progress);
    }
  } else {
    Index retry = log_.last_at_or_below_term(reply.hint_index, reply.hint_term) + 1;
    // A hint below our log's start must lead to the snapshot, not to the start.
    if (reply.hint_index < log_.base_index()) retry = reply.hint_index + 1;
    retry = std::min(retry, reply.prev_index);
    if (progress.contradicts(reply.prev_index, reply.echo.round)) {
      // It gets them again at once: until then commits stand on fewer discs than they were promised.
      progress.take_back(retry, config().is_voter(m.from));
      refuse(Refusal::lost_entries);
    } else {
      progress.refused(reply.prev_index, retry);
    }
  }
  if (role_ != Role::leader) return;
  answer_reads();
  auto again = lead().progress.find(m.from);
  if (again == lead().progress.end()) return;
  send_entries(m.from, again->second);
  if (m.from == lead().transferee) finish_transfer();
}

void Core::peer_restarted(NodeId node) {
  if (role_ != Role::leader) return;
  auto found = lead().progress.find(node);
  // A stream of snapshot chunks goes on where the other side says, also at its start.
  if (found == lead().progress.end() || found->second.state() == Progress::State::snapshot) return;
  if (config().is_voter(node)) {
    found->second.probe();
  } else {
    found->second = Progress(log_.last_index() + 1);
    if (!options_->paced) send_heartbeat(node, found->second);
  }
  finish();
}

void Core::maybe_commit() {
  WARREN_ASSERT(role_ == Role::leader);
  auto match = [&](NodeId node) -> Index {
    if (node == options_->self) return WARREN_MUTANT(4) ? log_.last_index() : durable_;
    auto found = lead().progress.find(node);
    return found == lead().progress.end() ? 0 : found->second.match();
  };
  Index at = quorum_value<Index>(config(), match);
  if (WARREN_MUTANT(11)) {
    std::vector<Index> all{durable_};
    for (auto& [node, progress] : lead().progress) all.push_back(progress.match());
    std::sort(all.begin(), all.end(), std::greater<>());
    std::size_t need = config().voters.size() / 2;
    at = need < all.size() ? all[need] : 0;
  }
  if (at <= hard_.commit) return;
  // Entries of former terms commit only together with one of our own (paper, figure 8).
  if (log_.term(at) != hard_.term && !WARREN_MUTANT(1)) {
    WARREN_PROBE("a majority has uncommitted entries of a former term");
    return;
  }
  set_commit(at);
  for (auto& [node, progress] : lead().progress) prompt(node, progress);
  after_commit();
  finish_transfer();
}

void Core::prompt(NodeId node, Progress& progress) {
  if (!(options_->prompt_commit || sizes_->is_read_on(node)) || progress.state() != Progress::State::replicate) return;
  if (progress.next() > log_.last_index()) send_heartbeat(node, progress);
}

void Core::after_commit() {
  auto done = lead().uncommitted.begin();
  for (; done != lead().uncommitted.end() && done->first <= hard_.commit; ++done) {
    WARREN_ASSERT(lead().uncommitted_bytes >= done->second);
    lead().uncommitted_bytes -= done->second;
  }
  lead().uncommitted.erase(lead().uncommitted.begin(), done);
  if (lead().uncommitted.empty()) free_memory(lead().uncommitted);
  release_waiting_reads();
  if (config_pending()) return;
  if (config().joint() && lead().noop_index <= hard_.commit) {
    WARREN_PROBE("a joint membership is left");
    append_own(EntryKind::config, Slice::of(encode_config(leave_joint(config()))));
    follow_config();
    send_all();
    maybe_commit();
  } else if (!config().is_voter(options_->self)) {
    // Removed, and that is committed: tell the others how far, name a successor, and go (4.2.2).
    WARREN_PROBE("a leader commits its own removal");
    heartbeat_round(true);
    const Progress* best = nullptr;
    NodeId heir{};
    for (auto& [node, progress] : lead().progress) {
      if (config().is_voter(node) && (!best || progress.match() > best->match())) {
        best = &progress;
        heir = node;
      }
    }
    become_follower(hard_.term, kNoNode);
    if (heir != kNoNode) send(heir, TimeoutNow{});
  }
}

Result<void> Core::transfer(NodeId to, bool disc_stalls, bool resigns) {
  if (role_ != Role::leader) return make_error(Errc::conflict, "not the leader");
  auto found = lead().progress.find(to);
  if (found == lead().progress.end() || !config().is_voter(to)) {
    return make_error(Errc::invalid_argument, "not another voter of this group");
  }
  if (lead().transferee != kNoNode) return make_error(Errc::conflict, "already handing over");
  lead().transferee = to;
  lead().transfer_until = now_ + options_->transfer_ms;
  lead().heir_disc_ms = static_cast<std::uint32_t>(std::min(liveness_->disc_ms(to), 2 * options_->transfer_ms));
  lead().disc_stalls = disc_stalls;
  lead().resigns = resigns;
  finish_transfer();
  finish();
  return {};
}

/// Not before all is committed, and on the own disc: else this node would never answer its last proposals. A group that
/// cannot commit cannot elect either.
void Core::finish_transfer() {
  if (role_ != Role::leader) return;
  const Progress* const heir = progress(lead().transferee);
  const Index last = log_.last_index();
  if (heir == nullptr || heir->match() != last || hard_.commit != last) return;
  if (durable_ == last || lead().disc_stalls) send(lead().transferee, TimeoutNow{});
}

void Core::read(std::uint64_t ticket) {
  if (role_ == Role::leader) {
    add_read(ticket, options_->self);
  } else if (leader_ != kNoNode && role_ == Role::follower) {
    send(leader_, ReadRequest{ticket});
  } else {
    out().reads.push_back({ticket, false, 0});
  }
  finish();
}

void Core::add_read(std::uint64_t ticket, NodeId asker) {
  WARREN_ASSERT(role_ == Role::leader);
  if (WARREN_MUTANT(16)) return answer_read({ticket, asker, hard_.commit, 0}, true);
  // Until our own first entry is committed we do not know what is (thesis 6.4).
  bool ready = lead().noop_index <= hard_.commit;
  lead().reads.push_back({ticket, asker, ready ? hard_.commit : 0, ready ? lead().round + 1 : 0});
  if (ready) heartbeat_round(true);
  answer_reads();
}

void Core::release_waiting_reads() {
  if (lead().noop_index > hard_.commit) return;
  bool any = false;
  for (PendingRead& read : lead().reads) {
    if (read.round != 0) continue;
    WARREN_PROBE("a read waits for the first commit of a term");
    read.index = hard_.commit;
    read.round = lead().round + 1;
    any = true;
  }
  if (any) heartbeat_round(true);
  answer_reads();
}

void Core::answer_reads() {
  auto confirmed = [&](const PendingRead& read) {
    return read.round != 0 && has_quorum(config(), [&](NodeId node) {
             if (node == options_->self) return true;
             auto found = lead().progress.find(node);
             return found != lead().progress.end() && found->second.round() >= read.round;
           });
  };
  std::erase_if(lead().reads, [&](const PendingRead& read) {
    if (!confirmed(read)) return false;
    WARREN_ASSERT(read.index >= lead().noop_index);  // It covers all that former leaders have committed.
    answer_read(read, true);
    return true;
  });
}

void Core::answer_read(const PendingRead& read, bool ok) {
  WARREN_ASSERT(read.index <= hard_.commit);
  if (read.asker == options_->self) {
    out().reads.push_back({read.ticket, ok, read.index});
  } else {
    send(read.asker, ReadReply{read.ticket, ok, read.index});
  }
}

void Core::fail_reads() {
  for (const PendingRead& read : lead().reads) answer_read(read, false);
  lead().reads.clear();
}

}  // namespace warren::raft
