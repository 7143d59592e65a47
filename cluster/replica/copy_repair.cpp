// Detects damage and decides which of it needs repair. The repair itself is in
// copy_repair_exchange.cpp.
#include "cluster/replica/copy_repair.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "cluster/replica/replica_node.h"

namespace warren::replica {

using raft::Index;
using storage::GroupUid;

namespace {

constexpr Millis kRepairReviewMs = 250;
constexpr Millis kRepairSweepMs = 1'000;
/// Fetching single entries is cheaper than a rebuild, so it is tried for this long first.
constexpr Millis kRebuildAfterMs = 1'000;

}  // namespace

CopyRepair::CopyRepair(ReplicaNode& node, Links links)
    : node_(node), links_(std::move(links)), source_(node.store_) {
  node_.context_.repair = this;
}

CopyRepair::~CopyRepair() { node_.context_.repair = nullptr; }

Result<void> CopyRepair::load() {
  if (auto loaded = former_.load(node_.store_); !loaded) return loaded;
  for (const auto& [uid, log] : former_.all())
    if (log.last < log.committed)  // see FormerLogs::preserve
      node_.logger_.error(
          LogArea::storage,
          "{} went on from a copy whose rebuild was incomplete, and may lack messages",
          links_.name(uid));
  return {};
}

void CopyRepair::add_used_logs(std::vector<GroupUid>& used) const {
  for (const auto& [uid, copy] : copies_) {
    if (!copy.closed) continue;
    used.push_back(copy.closed->record.log_uid);
    used.push_back(copy.closed->record.staging_uid);  // the snapshot goes on when the copy opens
  }
  for (const auto& [uid, log] : former_.all()) used.push_back(log.log_uid);
}

std::vector<raft::NodeId> CopyRepair::others_in(GroupUid uid, const raft::Config& config) const {
  std::vector<raft::NodeId> others = links_.holders(uid);
  // The log of a closed copy may name members that have left the cluster since.
  if (others.empty()) others = config.members();
  std::erase(others, node_.options_.self);
  return others;
}

// ---- detection ----------------------------------------------------------------------------------

Result<void> CopyRepair::hold(GroupUid uid, const GroupRecord& record,
                              std::unique_ptr<StateMachine> machine, const Error& why) {
  if (why.code != Errc::corruption || !links_.is_dispensable(uid)) return why;
  auto survey = survey_log(node_.store_, record);
  if (!survey) return survey.error();
  auto rows =
      machine->restore(StoredRows(node_.store_, record.log_uid, record.bare_to), record.base.index);
  if (!rows && rows.error().code != Errc::corruption) return rows;
  // A readable log that contradicts its record gives no bound for what this member acknowledged.
  if ((rows && survey->holes.empty()) || survey->end.index < record.hard.commit) return why;
  if (auto emptied = machine->restore(NoRows(), 0); !emptied) return emptied;
  DamagedCopy& copy = copies_[uid] = DamagedCopy();
  copy.log_uid = record.log_uid;
  copy.rows_lost = !rows;
  copy.since_ms = node_.clock_.steady_ms();
  copy.others = others_in(uid, survey->config);
  for (const auto& [index, hole] : survey->holes) copy.entries[index] = {copy.since_ms, true};
  copy.closed = ClosedCopy{record, std::move(*survey), std::move(machine)};
  return {};
}

DamagedCopy& CopyRepair::copy_of(const Group& group) {
  DamagedCopy& copy = copies_[group.uid()];
  if (copy.log_uid == group.record().log_uid) return copy;
  copy = DamagedCopy();
  copy.log_uid = group.record().log_uid;
  copy.since_ms = node_.clock_.steady_ms();
  copy.others = others_in(group.uid(), group.core().config());
  return copy;
}

void CopyRepair::on_unreadable(const Group& group, Index index, bool for_snapshot) {
  const raft::LogIndex& log = group.core().log();
  const bool live = group.durable_live_ && group.durable_live_->next(index) == index;
  // A reader may ask for an entry that was consumed meanwhile.
  if (!live && !for_snapshot && (index <= log.base_index() || index > log.last_index())) return;
  DamagedCopy& copy = copy_of(group);
  const auto [entry, is_new] =
      copy.entries.try_emplace(index, UnreadableEntry{node_.clock_.steady_ms()});
  entry->second.holds_snapshot_up |= for_snapshot;
  if (is_new) copy.review_at_ms = copy.ask_at_ms = 0;
}

void CopyRepair::on_loss_reported(const Group& group, Index index) {
  if (is_unreadable(group.uid(), index))
    copies_.at(group.uid()).entries.at(index).reported_in = group.core().term();
}

bool CopyRepair::is_paused(GroupUid uid, Millis now) const {
  const auto found = copies_.find(uid);
  return found != copies_.end() && now < found->second.paused_until_ms;
}

bool CopyRepair::holds_snapshots_up(GroupUid uid) const {
  const auto found = copies_.find(uid);
  const auto met = [](const auto& entry) { return entry.second.holds_snapshot_up; };
  return found != copies_.end() &&
         (found->second.rows_lost || std::ranges::any_of(found->second.entries, met));
}

bool CopyRepair::on_rows_unreadable(const Group& group) {
  if (!links_.is_dispensable(group.uid())) {
    counts_.indispensable_rows_lost = true;
    return false;
  }
  copy_of(group).rows_lost = true;
  return true;
}

/// Collects the rows that the store has lost, including rows that have not been read yet.
void CopyRepair::take_losses() {
  losses_seen_ = links_.scrub->losses();
  more_losses_ = false;
  std::map<GroupUid, const Group*> by_log;
  for (const auto& [uid, group] : node_.groups_) by_log[group->record().log_uid] = group.get();
  for (const storage::LostRows& rows : links_.scrub->lost()) {
    const auto end = by_log.upper_bound(load_be<GroupUid>(rows.to.data()));
    for (auto at = by_log.lower_bound(load_be<GroupUid>(rows.from.data())); at != end; ++at) {
      const Group& group = *at->second;
      if (rows.space == storage::Keyspace::log)
        take_lost_entries(group, load_be<Index>(rows.from.data() + sizeof(GroupUid)),
                          load_be<Index>(rows.to.data() + sizeof(GroupUid)));
      else if (!on_rows_unreadable(group))
        node_.logger_.error(LogArea::storage,
                            "the checkpoint of {} is damaged: at its next start this node needs "
                            "all data from the other nodes",
                            links_.name(group.uid()));
    }
  }
}

void CopyRepair::take_lost_entries(const Group& group, Index first, Index end) {
  const raft::LogIndex& log = group.core().log();
  const auto next_needed = [&](Index from) {
    const Index live = group.durable_live_ ? group.durable_live_->next(from) : 0;
    const Index in_log = std::max(from, log.base_index() + 1);
    return live == 0 ? in_log : std::min(live, in_log);
  };
  end = std::min(end, log.last_index() + 1);
  for (Index index = next_needed(first); index < end; index = next_needed(index + 1)) {
    if (copy_of(group).entries.size() >= kUnreadableEntriesMax) {
      more_losses_ = true;
      return;
    }
    on_unreadable(group, index);
  }
}

// ---- assessment ---------------------------------------------------------------------------------

void CopyRepair::tick() {
  if (node_.failed_) return;
  const Millis now = node_.clock_.steady_ms();
  const bool sweeps = now >= sweep_at_ms_;
  if (links_.scrub != nullptr &&
      (links_.scrub->losses() != losses_seen_ || (more_losses_ && sweeps)))
    take_losses();
  if (sweeps) {
    sweep_at_ms_ = now + kRepairSweepMs;
    source_.forget_old_requests(now);
    release_former_logs();
  }
  const std::size_t damaged_before = copies_.size();
  for (auto at = copies_.begin(); at != copies_.end();) {
    const bool due = now >= at->second.review_at_ms && at->second.writes == 0;
    at = due && !review(at->first, at->second, now) ? copies_.erase(at) : std::next(at);
  }
  // The node must not look undamaged between two portions of a large loss.
  if (more_losses_ && copies_.size() < damaged_before) take_losses();
}

void CopyRepair::review_soon(GroupUid uid) {
  if (const auto found = copies_.find(uid); found != copies_.end()) found->second.review_at_ms = 0;
  if (Group* group = node_.find(uid); group != nullptr && group->want_checkpoint())
    node_.touch(*group);
}

/// Returns whether the copy is still damaged.
bool CopyRepair::review(GroupUid uid, DamagedCopy& copy, Millis now) {
  copy.review_at_ms = now + kRepairReviewMs;
  bool stands_still = copy.closed.has_value();
  if (copy.closed) {
    copy.others = others_in(uid, copy.closed->survey.config);
  } else {
    Group* group = node_.find(uid);
    if (group == nullptr || group->record().log_uid != copy.log_uid) return false;
    copy.others = others_in(uid, group->core().config());
    sort_out(*group, copy, now);
    if (copy.entries.empty() && !copy.rows_lost) return false;
    const auto next = copy.entries.upper_bound(group->core().applied_index());
    stands_still = next != copy.entries.end();
    if (stands_still && !links_.is_dispensable(uid) && copy.is_lost(next->second, now))
      node_.fail_stop(make_error(Errc::corruption, "an entry of " + links_.name(uid) +
                                                       " is unreadable, and no other node has it"));
  }
  copy.wants_rebuild = links_.is_dispensable(uid) &&
                       (copy.rows_lost || (stands_still && now - copy.since_ms >= kRebuildAfterMs));
  log_progress(uid, copy);
  if (now >= copy.ask_at_ms && !node_.failed_) ask(uid, copy, now);
  return true;
}

/// Drops the unreadable entries that are no longer needed. An applied entry is needed only while
/// the state machine still reads it, which a checkpoint shows.
void CopyRepair::sort_out(Group& group, DamagedCopy& copy, Millis now) {
  raft::Core& core = group.core();
  if (group.checkpoint_inflight_ || group.install_) {
    copy.review_at_ms = now;
    return;
  }
  Index never_sent = 0;
  bool void_snapshots = false;
  bool wants_checkpoint = false;
  raft::Term reported_in = 0;
  for (auto at = copy.entries.begin(); at != copy.entries.end();) {
    auto& [index, entry] = *at;
    bool matters = index <= core.log().last_index();
    if (index > group.record().base.index) {
      entry.needed = index > core.applied_index();
      wants_checkpoint |= !entry.needed;
    } else {
      matters = entry.needed = group.durable_live_ && group.durable_live_->next(index) == index;
      if (!matters || copy.is_lost(entry, now)) never_sent = index;
      void_snapshots |= !matters && entry.holds_snapshot_up;
      // The entry may have been consumed since the checkpoint.
      wants_checkpoint |= copy.is_lost(entry, now) && now >= copy.ask_at_ms;
    }
    if (!matters) reported_in = std::max(reported_in, entry.reported_in);
    at = matters ? std::next(at) : copy.entries.erase(at);
  }
  // Members that are behind such an entry get a snapshot instead.
  const bool compacts = never_sent > core.log().base_index();
  if (compacts) core.compact(never_sent);
  if (void_snapshots) group.abandon_transfers();
  wants_checkpoint = wants_checkpoint && group.want_checkpoint();
  if (compacts || void_snapshots || wants_checkpoint) node_.touch(group);
  recover_from_loss(group, reported_in);
}

/// A state machine that was told of a loss recovers when a new term begins.
void CopyRepair::recover_from_loss(const Group& group, raft::Term reported_in) {
  const raft::Core& core = group.core();
  if (core.role() == raft::Role::leader && core.term() == reported_in) node_.nominate(group.uid());
}

void CopyRepair::log_progress(GroupUid uid, DamagedCopy& copy) {
  const auto needed = [](const auto& entry) { return entry.second.needed; };
  if (!copy.logged && (copy.rows_lost || std::ranges::any_of(copy.entries, needed))) {
    copy.logged = true;
    node_.logger_.warning(LogArea::storage,
                          "the copy of {} on this node is damaged unreadable_entries={} "
                          "checkpoint_lost={} in_service={}",
                          links_.name(uid), copy.entries.size(), copy.rows_lost, !copy.closed);
  }
  if (copy.logged_as_lost || !report(uid)->stuck) return;
  copy.logged_as_lost = true;
  node_.logger_.error(LogArea::storage,
                      "no node that answers can repair the copy of {}: 'rabbitmqctl explain queue' "
                      "says what is lost",
                      links_.name(uid));
}

// ---- reports ------------------------------------------------------------------------------------

std::optional<DamageReport> CopyRepair::report(GroupUid uid) const {
  const auto found = copies_.find(uid);
  if (found == copies_.end()) return std::nullopt;
  const DamagedCopy& copy = found->second;
  const Millis now = node_.clock_.steady_ms();
  DamageReport report;
  report.closed = copy.closed.has_value();
  report.rows_lost = copy.rows_lost;
  for (const auto& [index, entry] : copy.entries) {
    if (!copy.is_lost(entry, now)) {
      ++report.pending;
      continue;
    }
    report.lost.push_back(index);
    for (const raft::NodeId member : copy.others)
      if (!entry.lacked_by(member) && std::ranges::count(report.silent, member) == 0)
        report.silent.push_back(member);
  }
  const bool waited = copy.others.empty() || now - copy.since_ms >= kRepairPatienceMs;
  // A closed copy is rebuilt when the others have dropped its entries as consumed.
  report.stuck = copy.closed || copy.rows_lost ? waited : !report.lost.empty();
  return report;
}

std::vector<GroupUid> CopyRepair::damaged() const {
  std::vector<GroupUid> uids;
  uids.reserve(copies_.size());
  for (const auto& [uid, copy] : copies_) uids.push_back(uid);
  return uids;
}

bool CopyRepair::is_unreadable(GroupUid uid, Index index) const {
  const auto found = copies_.find(uid);
  return found != copies_.end() && found->second.entries.contains(index);
}

bool CopyRepair::is_lost(GroupUid uid, Index index) const {
  if (!is_unreadable(uid, index)) return false;
  const DamagedCopy& copy = copies_.at(uid);
  return copy.is_lost(copy.entries.at(index), node_.clock_.steady_ms());
}

const ClosedCopy* CopyRepair::closed(GroupUid uid) const {
  const auto found = copies_.find(uid);
  return found == copies_.end() || !found->second.closed ? nullptr : &*found->second.closed;
}

Result<raft::Entry> CopyRepair::closed_entry(GroupUid uid, Index index) const {
  const ClosedCopy* copy = closed(uid);
  if (copy == nullptr) return make_error(Errc::not_found, "the copy is not closed");
  return read_entry(node_.store_, copy->record.log_uid, index, copy->record.bare_to);
}

}  // namespace warren::replica
