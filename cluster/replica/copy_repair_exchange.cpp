// The repair itself: fetching entries from other members, and rebuilding a replica from an empty
// log.
#include <algorithm>
#include <utility>

#include "cluster/raft/mutant.h"
#include "cluster/replica/body_exchange.h"
#include "cluster/replica/copy_repair.h"
#include "cluster/replica/pacer.h"
#include "cluster/replica/replica_node.h"

namespace warren::replica {

using raft::Index;
using storage::GroupUid;
using storage::Keyspace;

namespace {

constexpr Millis kRepairAskMs = 500;
constexpr Millis kAnchorAfterMs = 1'000;
/// The group may need a paused copy for its majority, so pauses are short and rare.
constexpr Millis kRebuildPauseMs = 800;
constexpr Millis kBetweenRebuildPausesMs = 10'000;

Index committed_in(const GroupRecord& record) {
  return std::max(record.hard.commit, record.base.index);
}

/// Nothing when the copy cannot tell the term of its own entry.
std::optional<raft::Term> own_term(const DamagedCopy& copy, const Group* group, Index index) {
  if (!copy.closed) {
    const auto in_log = group->core().log().term(index);
    const bool is_before_log = index < group->core().log().base_index();
    return is_before_log ? group->record().terms.term_at(index) : in_log;
  }
  const auto hole = copy.closed->survey.holes.find(index);
  if (hole == copy.closed->survey.holes.end() || hole->second.least != hole->second.most)
    return std::nullopt;
  return hole->second.least;
}

/// Whether the first readable entry behind the hole at `index` is of this term.
bool is_followed_by(const LogSurvey& survey, Index index, raft::Term term) {
  const auto hole = survey.holes.find(index);
  if (hole == survey.holes.end() || hole->second.most != term) return false;
  while (survey.holes.contains(index)) ++index;
  return index <= survey.end.index;
}

/// Groups those `indexes` whose terms are unknown by the first readable entry behind them.
std::vector<EntryRequest> anchored_requests(const LogSurvey& survey,
                                            const std::vector<Index>& indexes) {
  std::vector<EntryRequest> requests;
  Index anchor = 0;
  for (const Index index : indexes) {
    auto hole = survey.holes.find(index);
    if (hole == survey.holes.end() || hole->second.least == hole->second.most) continue;
    const bool is_new = index > anchor;
    if (is_new)
      for (anchor = index; hole != survey.holes.end() && hole->first == anchor; ++hole) ++anchor;
    if (anchor > survey.end.index) break;
    if (is_new || requests.back().indexes.size() == kRepairIndexesMax)
      requests.push_back({{anchor | kAnchorBit}});
    requests.back().indexes.push_back(index);
  }
  return requests;
}

/// The index up to which the answer's entries are those of the closed copy; 0 if it proves nothing.
Index proven_by_anchor(const storage::Store& store, const ClosedCopy& copy,
                       const EntryCopy& anchor) {
  const Index index = anchor.index & ~kAnchorBit;
  if (!anchor.entry || index > copy.survey.end.index || copy.survey.holes.contains(index)) return 0;
  const auto own = read_entry(store, copy.record.log_uid, index, copy.record.bare_to);
  return own && own->term == anchor.entry->term ? index : 0;
}

bool covers(const ReadableLog& log, const ReadableLog& former) {
  return log.committed >= former.committed && log.last >= former.last;
}

}  // namespace

void CopyRepair::send(raft::NodeId to, GroupUid uid, decltype(RepairFrame::payload) payload) {
  if (node_.transport_.unsent_bytes(to) > node_.options_.max_unsent_bytes) return;
  RepairFrame frame{node_.options_.cluster, to, uid, std::move(payload)};
  if (BodyExchange* bodies = node_.context_.bodies)
    return node_.transport_.send_rope(to, bodies->encode(std::move(frame)));
  node_.transport_.send(to, encode_repair_frame(frame));
}

void CopyRepair::ask(GroupUid uid, DamagedCopy& copy, Millis now) {
  const bool in_vain =
      copy.logged_as_lost && !copy.wants_rebuild && copy.entries.size() <= kRepairIndexesMax;
  copy.ask_at_ms = now + (in_vain ? kRepairPatienceMs : kRepairAskMs);
  EntryRequest request;
  auto at = copy.entries.upper_bound(copy.asked_to);
  if (at == copy.entries.end()) at = copy.entries.begin();
  while (at != copy.entries.end() && request.indexes.size() < kRepairIndexesMax) {
    copy.asked_to = at->first;
    // A leader may have replaced the entry, or the fault was in memory.
    const Group* group = node_.find(uid);
    if (group != nullptr &&
        !node_.store_.is_lost(Keyspace::log, storage::log_key(copy.log_uid, at->first)) &&
        read_entry(node_.store_, copy.log_uid, at->first, group->record().bare_to)) {
      recover_from_loss(*group, at->second.reported_in);
      at = copy.entries.erase(at);
      node_.touch(*node_.find(uid));
      break;
    }
    request.indexes.push_back((at++)->first);
  }
  // A plain request usually suffices, and an anchor makes the members send the entries again.
  const auto anchored = copy.closed && now - copy.since_ms >= kAnchorAfterMs
                            ? anchored_requests(copy.closed->survey, request.indexes)
                            : std::vector<EntryRequest>();
  for (const raft::NodeId member : copy.others) {
    if (!request.indexes.empty()) send(member, uid, request);
    for (const EntryRequest& each : anchored) send(member, uid, each);
    if (copy.wants_rebuild) send(member, uid, RebuildRequest{});
  }
}

Result<void> CopyRepair::on_frame(raft::NodeId peer,
                                  const std::shared_ptr<const std::string>& bytes) {
  BodyExchange* bodies = node_.context_.bodies;
  const auto frame =
      bodies != nullptr ? bodies->decode_repair(peer, bytes) : decode_repair_frame(bytes);
  if (!frame) return frame.error();
  if (frame->cluster != node_.options_.cluster || frame->to != node_.options_.self)
    return make_error(Errc::invalid_argument, "repair frame: meant for another node");
  const GroupUid uid = frame->group;
  if (const auto* request = std::get_if<EntryRequest>(&frame->payload)) {
    source_.answer(*request, readable_logs(uid), bodies_to_send(bodies),
                   [this, peer, uid](EntryAnswer found) {
                     if (!node_.failed_) send(peer, uid, std::move(found));
                   });
  } else if (const auto* answer = std::get_if<EntryAnswer>(&frame->payload)) {
    on_entries(peer, uid, *answer);
  } else if (const auto* state = std::get_if<RebuildAnswer>(&frame->payload)) {
    on_rebuild_answer(peer, uid, *state);
  } else {
    RebuildAnswer own =
        source_.on_rebuild_request(peer, uid, node_.core(uid), node_.clock_.steady_ms());
    // A copy without a checkpoint can send no snapshot.
    if (const auto copy = copies_.find(uid); copy != copies_.end() && copy->second.rows_lost)
      own.leads = own.votes = false;
    send(peer, uid, own);
  }
  return {};
}

std::vector<ReadableLog> CopyRepair::readable_logs(GroupUid uid) const {
  std::vector<ReadableLog> logs;
  if (const Group* group = node_.find(uid); group != nullptr && !group->install_) {
    const Index stored = group->core().durable_index();
    logs.push_back({group->record().log_uid, group->record().bare_to,
                    std::min(group->core().commit_index(), stored), stored});
  } else if (const ClosedCopy* copy = closed(uid)) {
    logs.push_back({copy->record.log_uid, copy->record.bare_to, committed_in(copy->record),
                    copy->survey.end.index});
  }
  if (const auto former = former_.all().find(uid); former != former_.all().end())
    logs.push_back(former->second);
  return logs;
}

// ---- single entries -----------------------------------------------------------------------------

/// Two entries of one index are the same when both are committed, or when their terms are equal. A
/// leader never replaces its own entries, so the term of a later entry of this log proves it too.
/// So does an anchor (see kAnchorBit).
void CopyRepair::on_entries(raft::NodeId peer, GroupUid uid, const EntryAnswer& answer) {
  const auto found = copies_.find(uid);
  const Group* group = node_.find(uid);
  if (found == copies_.end()) return;
  DamagedCopy& copy = found->second;
  if (!copy.closed && (group == nullptr || group->record().log_uid != copy.log_uid)) return;
  if (std::ranges::count(copy.others, peer) == 0) return;
  const Index committed =
      copy.closed ? committed_in(copy.closed->record) : group->core().commit_index();
  // Behind the log's base only live entries remain. The other member may be too far behind to know
  // that its entry is committed, and the unreadable entry holds up the snapshot that would tell it.
  const auto has_later_entry_of = [&](raft::Term term, Index index) {
    if (copy.closed) return is_followed_by(copy.closed->survey, index, term);
    if (index > group->core().log().base_index()) return false;
    const raft::LogIndex& log = group->core().log();
    if (log.term(log.base_index()) == term) return true;
    const Index next = group->durable_live_ ? group->durable_live_->next(index + 1) : 0;
    if (next <= group->record().bare_to) return false;
    const auto later = read_entry(node_.store_, copy.log_uid, next, group->record().bare_to);
    return later && later->term == term;
  };
  const bool anchored = !answer.copies.empty() && is_anchor(answer.copies.front().index);
  const Index proven = anchored && copy.closed
                           ? proven_by_anchor(node_.store_, *copy.closed, answer.copies.front())
                           : 0;
  std::vector<raft::Entry> good;
  for (const EntryCopy& theirs : answer.copies) {
    const auto ours = copy.entries.find(theirs.index);
    if (ours == copy.entries.end()) continue;
    const auto term = own_term(copy, group, theirs.index);
    if (!theirs.entry) {
      // An answer with an anchor speaks for only one of the member's logs.
      if (!anchored && !ours->second.lacked_by(peer)) ours->second.lacking.push_back(peer);
    } else if ((theirs.committed && theirs.index <= committed) || term == theirs.entry->term ||
               (!term &&
                (theirs.index < proven || has_later_entry_of(theirs.entry->term, theirs.index)))) {
      good.push_back(*theirs.entry);
      good.back().term = term.value_or(theirs.entry->term);
    }
  }
  if (good.empty()) return;
  counts_.entries_repaired += good.size();
  node_.logger_.info(LogArea::storage, "entries of {} repaired count={} first_index={} peer={}",
                     links_.name(uid), good.size(), good.front().index, peer.value);
  store(uid, copy, good);
}

void CopyRepair::store(GroupUid uid, DamagedCopy& copy, const std::vector<raft::Entry>& entries) {
  const Millis now = node_.clock_.steady_ms();
  const Index bare_to =
      copy.closed ? copy.closed->record.bare_to : node_.find(uid)->record().bare_to;
  Turn turn;
  raft::Term reported_in = 0;
  for (const raft::Entry& entry : entries) {
    put_entry(turn.batch, copy.log_uid, entry, bare_to);
    if (const auto known = copy.entries.extract(entry.index))
      reported_in = std::max(reported_in, known.mapped().reported_in);
  }
  // The members are responding, so entries that have not been requested yet must not count as lost.
  copy.since_ms = now;
  for (auto& [index, entry] : copy.entries) entry.since_ms = now;
  ++copy.writes;
  turn.durable.emplace_back([this, uid, log_uid = copy.log_uid, reported_in] {
    const auto found = copies_.find(uid);
    if (found == copies_.end() || found->second.log_uid != log_uid) return;
    DamagedCopy& mended = found->second;
    mended.review_at_ms = mended.ask_at_ms = 0;
    if (--mended.writes == 0 && mended.closed && mended.entries.empty() && !mended.rows_lost)
      return reopen(uid);
    Group* group = node_.find(uid);
    if (group == nullptr) return;
    node_.touch(*group);
    recover_from_loss(*group, reported_in);
  });
  node_.submit(turn);
}

Result<void> CopyRepair::replace(GroupUid uid, const std::map<Index, std::string>& commands) {
  const auto found = copies_.find(uid);
  const Group* group = node_.find(uid);
  if (found == copies_.end() || (!found->second.closed && group == nullptr))
    return make_error(Errc::conflict, "the copy is not damaged");
  DamagedCopy& copy = found->second;
  const GroupRecord& record = copy.closed ? copy.closed->record : group->record();
  std::vector<raft::Entry> entries;
  for (const auto& [index, command] : commands) {
    if (!copy.closed && index > committed_in(record) && !copy.others.empty())
      return make_error(Errc::conflict, "a lost entry is not known to be committed");
    raft::Term term = own_term(copy, group, index).value_or(record.base.term);
    if (copy.closed) {
      const auto hole = copy.closed->survey.holes.find(index);
      const auto former = closed_entry(uid, index);
      if (hole == copy.closed->survey.holes.end() && !former) return former.error();
      term = former ? former->term : hole->second.least;
      // Holes before it may have been filled with entries of a later term.
      if (const auto before = closed_entry(uid, index - 1)) term = std::max(term, before->term);
      if (!entries.empty()) term = std::max(term, entries.back().term);
    }
    entries.push_back({index, term, raft::EntryKind::data, raft::Slice::of(command)});
  }
  store(uid, copy, entries);
  return {};
}

// ---- whole copies -------------------------------------------------------------------------------

void CopyRepair::on_rebuild_answer(raft::NodeId peer, GroupUid uid, const RebuildAnswer& answer) {
  const auto found = copies_.find(uid);
  if (found == copies_.end()) return;
  DamagedCopy& copy = found->second;
  const Group* group = node_.find(uid);
  if (!copy.wants_rebuild || copy.writes != 0 || (copy.entries.empty() && !copy.rows_lost)) return;
  if (std::ranges::count(copy.others, peer) == 0) return;
  if (!copy.closed && (group == nullptr || group->record().log_uid != copy.log_uid)) return;
  if (!copy.closed && group->core().role() == raft::Role::leader) {
    if (answer.votes) (void)node_.transfer(uid, peer);  // else with the next answer
    return;
  }
  // A leaderless member may need this member's vote, which it gets only if its log is at least as
  // long.
  const raft::LogEnd end = copy.closed ? copy.closed->survey.end : group->core().promised();
  // A leader of an earlier term has been deposed without knowing it, and lacks what came after.
  const bool leads = answer.leads && answer.end.term >= end.term;
  // Where the end of this log is exact, the leader must have stored as much. A loss of power there
  // would otherwise leave this member with a promise that no log can meet.
  const bool is_stored = copy.closed
                             ? answer.end >= end || copy.closed->survey.holes.contains(end.index)
                             : answer.end >= group->core().log().end();
  if ((leads && is_stored) || (answer.votes && !answer.knows_leader && answer.end >= end))
    return rebuild(uid, copy);
  const Millis now = node_.clock_.steady_ms();
  const bool may_pause =
      copy.paused_until_ms == 0 || now >= copy.paused_until_ms + kBetweenRebuildPausesMs;
  if (!leads || copy.closed || !may_pause) return;
  copy.paused_until_ms = now + kRebuildPauseMs;
  copy.ask_at_ms = 0;
}

void CopyRepair::rebuild(GroupUid uid, DamagedCopy& copy,
                         std::optional<raft::LogEnd> survivor_end) {
  const std::vector<ReadableLog> logs = readable_logs(uid);
  std::shared_ptr<Group> group;
  if (!copy.closed) {
    if (node_.find(uid)->install_) return;  // a snapshot is replacing the log anyway
    group = node_.groups_.take(uid);
    node_.shared_.remove(uid, group->share);
    node_.pacer_->remove(*group);
    raft::Core& core = group->core();
    copy.closed = ClosedCopy{group->record(), {{}, core.promised(), core.config()}, nullptr};
    copy.closed->record.hard = {core.term(), core.vote(), group->record().hard.commit};
    core.write_failed();
    group->fail_all(make_error(Errc::unavailable, "the copy is damaged, and is rebuilt"));
    group->machine().on_leadership({core.term(), raft::kNoNode, false});
  }
  Turn turn;
  const GroupRecord former = std::exchange(copy.closed->record, {});
  Promise& promise = node_.promises_[uid];
  promise.raise(former.hard.term, former.hard.vote);
  promise.end = std::max(promise.end, copy.closed->survey.end);
  if (survivor_end) promise.end = std::min(promise.end, *survivor_end);
  if (WARREN_MUTANT(90)) promise.end = {};
  turn.batch.put(Keyspace::hard_state, promise_key(uid), encode_promise(promise));
  // A preserved log belongs to a history that an operator gave up. The current log matters more.
  // It also does if it has reached the end of a former log that no sweep has released yet.
  if (const auto old = former_.all().find(uid);
      old != former_.all().end() && (old->second.last == 0 || covers(logs.front(), old->second)))
    discard_log(former_.release(uid, turn.batch), turn);
  if (!former_.keep(uid, logs.front(), former, turn.batch)) discard_log(former.log_uid, turn);
  if (survivor_end && copy.closed->survey.certain_end() > *survivor_end)
    former_.preserve(uid, turn.batch);
  discard_log(former.staging_uid, turn);
  GroupRecord& record = copy.closed->record;
  record.log_uid = copy.log_uid = node_.new_uid(uid, turn.batch);
  record.hard = {former.hard.term, former.hard.vote, 0};
  turn.batch.put(Keyspace::hard_state, group_key(uid), encode_record(record));
  copy.entries.clear();
  copy.rows_lost = copy.wants_rebuild = false;
  ++copy.writes;
  ++counts_.copies_rebuilt;
  node_.logger_.warning(LogArea::storage, "the copy of {} is rebuilt from the other copies",
                        links_.name(uid));
  // This runs after all writes that the former group has submitted, because they may still use the
  // state machine.
  turn.durable.emplace_back([this, uid, log_uid = record.log_uid, group] {
    const auto found = copies_.find(uid);
    if (found == copies_.end() || found->second.log_uid != log_uid) return;
    if (group) found->second.closed->machine = std::move(group->machine_);
    reopen(uid);
  });
  node_.submit(turn);
}

/// More damage may turn up; the node then calls hold() again.
void CopyRepair::reopen(GroupUid uid) {
  ClosedCopy copy = std::move(*copies_.extract(uid).mapped().closed);
  if (auto opened = node_.add(uid, copy.record, std::move(copy.machine), &node_.store_); !opened)
    node_.fail_stop(opened.error());
  more_losses_ = true;  // live entries' losses were skipped while it was closed
}

void CopyRepair::discard_log(GroupUid log_uid, Turn& turn) {
  replica::discard_log(node_.context_, log_uid, turn);
}

/// While the group goes on elsewhere, the log of an unfinished repair may still hold the last good
/// copy of an entry. It stays until the group is gone, or this node has a complete copy again.
void CopyRepair::drop(GroupUid uid, Turn& turn) {
  const bool goes_on = node_.promises_.contains(uid);
  if (const ClosedCopy* copy = closed(uid)) {
    turn.batch.erase(Keyspace::hard_state, group_key(uid));
    const ReadableLog log{copy->record.log_uid, copy->record.bare_to, committed_in(copy->record),
                          copy->survey.end.index};
    if (!goes_on || !former_.keep(uid, log, copy->record, turn.batch))
      discard_log(log.log_uid, turn);
    discard_log(copy->record.staging_uid, turn);
  }
  if (!goes_on) discard_log(former_.release(uid, turn.batch), turn);
  copies_.erase(uid);
}

void CopyRepair::preserve_former_log(GroupUid uid) {
  Turn turn;
  former_.preserve(uid, turn.batch);
  if (turn.batch.empty()) return;
  node_.logger_.error(LogArea::storage,
                      "{} goes on from a copy whose rebuild was incomplete, and may lack messages",
                      links_.name(uid));
  node_.submit(turn);
}

void CopyRepair::release_former_logs() {
  std::vector<GroupUid> complete;
  for (const auto& [uid, log] : former_.all()) {
    const raft::Core* core = node_.core(uid);
    if (core != nullptr && core->applied_index() >= std::max<Index>(log.committed, 1) &&
        core->promised() == core->log().end() && core->durable_index() == core->log().last_index())
      complete.push_back(uid);
  }
  if (complete.empty()) return;
  Turn turn;
  for (const GroupUid uid : complete) {
    discard_log(former_.release(uid, turn.batch), turn);
    node_.logger_.info(LogArea::storage, "the copy of {} is complete again", links_.name(uid));
  }
  node_.submit(turn);
}

}  // namespace warren::replica
