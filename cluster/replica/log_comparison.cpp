#include "cluster/replica/log_comparison.h"

#include <algorithm>
#include <iterator>
#include <tuple>
#include <utility>

#include "cluster/raft/quorum.h"
#include "cluster/replica/copy_repair.h"
#include "cluster/replica/replica_node.h"

namespace warren::replica {

using storage::GroupUid;

namespace {

/// Entries that are not durable yet are left out. A promise of entries that a crash takes away
/// could never be kept. A copy that waits to be filled has only a term.
LogReport running_copy_report(GroupUid uid, const raft::Core& core) {
  const raft::LogBase end =
      raft::describe(core, std::max(core.durable_index(), core.log().base_index()));
  if (end.config->voters.empty()) return {{uid, {}}, 0, {}, false, core.term()};
  const bool leads = core.role() == raft::Role::leader;
  return {{uid, {end.term, end.index}}, end.config_index, *end.config, leads, core.term()};
}

/// A closed copy cannot take its group over, so it names its end only if the asker would not
/// request that.
LogReport closed_copy_report(GroupUid uid, const ClosedCopy& copy, raft::NodeId asker) {
  const raft::Config& config = copy.survey.config;
  const bool others_suffice =
      !config.voters.empty() &&
      raft::has_quorum(config, [asker](raft::NodeId node) { return node != asker; });
  const raft::LogEnd end = others_suffice ? copy.survey.certain_end() : raft::LogEnd{};
  return {{uid, end}, 0, config, false, copy.record.hard.term};
}

}  // namespace

LogComparison::LogComparison(ReplicaNode& node, Plan plan, Send send)
    : node_(node),
      plan_(std::move(plan)),
      send_(std::move(send)),
      after_(plan_.peers.empty() ? kLastGroup : plan_.after),
      skipped_to_(plan_.skipped_terms == 0 ? kLastGroup : plan_.after),
      round_(plan_.first_round) {
  if (const auto end = node_.groups_.lower_bound(kMetadataGroup); end != node_.groups_.begin())
    newest_queue_ = std::prev(end)->first;
}

LogPage LogComparison::page_of(const ReplicaNode& node, raft::NodeId asker,
                               const LogRequest& request) {
  std::map<GroupUid, LogReport> next;
  for (auto at = node.groups_.upper_bound(request.after);
       at != node.groups_.end() && next.size() < kLogsPerPage; ++at)
    next[at->first] = running_copy_report(at->first, at->second->core());
  if (const CopyRepair* repair = node.context_.repair)
    for (const GroupUid uid : repair->damaged()) {
      if (next.size() == 2 * kLogsPerPage) break;
      if (const ClosedCopy* copy = uid > request.after ? repair->closed(uid) : nullptr)
        next[uid] = closed_copy_report(uid, *copy, asker);
    }
  LogPage page{request.round, kLastGroup, {}};
  if (next.size() >= kLogsPerPage) {
    next.erase(std::next(next.begin(), kLogsPerPage - 1), next.end());
    page.upto = next.rbegin()->first;
    // Every page ends with the metadata, whose voters tell the asker which nodes it has to ask.
    if (const raft::Core* metadata = node.core(kMetadataGroup))
      next[kMetadataGroup] = running_copy_report(kMetadataGroup, *metadata);
  }
  for (auto& [uid, report] : next)
    if (report.term != 0) page.logs.push_back(std::move(report));
  return page;
}

void LogComparison::tick() {
  if (is_done() || writes_) return;
  if (after_ == kLastGroup) return skip_some_terms();
  if (node_.clock_.steady_ms() >= ask_at_) ask();
}

/// This follows the last page, because a page may be compared several times.
void LogComparison::skip_some_terms() {
  Turn turn;
  GroupUid upto = kLastGroup;
  auto at = node_.groups_.upper_bound(skipped_to_);
  for (std::size_t n = 0; at != node_.groups_.end() && n < kLogsPerPage; ++at, ++n) {
    upto = at->first;
    recall_term(upto, at->second->core().term() + plan_.skipped_terms, turn.batch);
  }
  if (at == node_.groups_.end()) upto = kLastGroup;
  if (const CopyRepair* repair = node_.context_.repair; repair != nullptr && upto == kLastGroup)
    for (const GroupUid uid : repair->damaged())
      if (const ClosedCopy* copy = repair->closed(uid))
        recall_term(uid, copy->record.hard.term + plan_.skipped_terms, turn.batch);
  writes_ = true;
  turn.durable.emplace_back([this, upto, alive = std::weak_ptr<char>(alive_)] {
    if (alive.expired()) return;
    writes_ = false;
    skipped_to_ = upto;
  });
  node_.submit(turn);
}

void LogComparison::ask() {
  constexpr Millis kAskAgainMs = 200;
  ask_at_ = node_.clock_.steady_ms() + kAskAgainMs;
  for (const raft::NodeId peer : plan_.peers)
    if (!pages_.contains(peer)) send_(peer, {round_, after_, take_over_[peer]});
}

void LogComparison::on_page(raft::NodeId peer, LogPage page) {
  if (page.round != round_ || page.upto <= after_ || writes_ ||
      std::ranges::count(plan_.peers, peer) == 0)
    return;
  pages_[peer] = std::move(page);
  if (pages_.size() == plan_.peers.size()) compare_pages();
}

/// A page with a take-over is asked for again. The promise then includes the entry that takes this
/// node's vote away, so this node cannot elect itself while it is being refilled.
void LogComparison::compare_pages() {
  GroupUid upto = kLastGroup;
  for (const auto& [peer, page] : pages_) upto = std::min(upto, page.upto);
  std::map<GroupUid, Copies> groups;
  for (const auto& [peer, page] : pages_)
    for (const LogReport& log : page.logs)
      if (log.copy.group > after_ && log.copy.group <= upto)
        groups[log.copy.group].emplace_back(peer, &log);
  Turn turn;
  take_over_.clear();
  bool settled = true;
  for (auto& [uid, copies] : groups) settled &= compare(uid, copies, turn.batch);
  pages_.clear();
  ++round_;
  writes_ = true;
  turn.durable.emplace_back([this, upto, settled, alive = std::weak_ptr<char>(alive_)] {
    constexpr Millis kUnsettledPauseMs = 20;
    if (alive.expired()) return;
    writes_ = false;
    ask_at_ = node_.clock_.steady_ms() + kUnsettledPauseMs;
    if (!settled) return;
    after_ = upto;
    behind_ += behind_in_page_.size();
    for (const auto& [uid, taken] : std::exchange(behind_in_page_, {})) taken_over_ += taken;
    if (after_ != kLastGroup) ask();
  });
  node_.submit(turn);
}

/// Returns whether the group needs no further step.
bool LogComparison::compare(GroupUid uid, Copies& copies, storage::WriteBatch& batch) {
  const raft::NodeId self = node_.options_.self;
  std::ranges::sort(copies, std::greater<>(), [](const auto& copy) {
    return std::tuple(copy.second->copy.end, copy.second->config.is_voter(copy.first), copy.first);
  });
  const LogReport& best = *copies.front().second;
  const raft::LogEnd own = own_end(uid);
  // The node may have founded a newer queue, and would then found it a second time.
  const bool is_foreign = own.index == 0 && uid < newest_queue_ && !best.config.is_member(self);
  const bool has_promised = node_.promises_.contains(uid);
  if (is_foreign && !has_promised) return true;
  raft::Term term = 0;
  for (const auto& [peer, log] : copies) term = std::max(term, log->term);
  if (node_.find(uid) == nullptr) term += plan_.skipped_terms;
  if (!plan_.is_abandoned) recall_term(uid, term, batch);
  if (own >= best.copy.end) return true;

  const auto voter = std::ranges::find_if(
      copies, [&](const auto& copy) { return best.config.is_voter(copy.first); });
  const bool others_suffice =
      raft::has_quorum(best.config, [self](raft::NodeId node) { return node != self; });
  // A voter with the newest membership has all entries that were committed before it.
  const bool can_be_elected = voter != copies.end() && !plan_.is_abandoned &&
                              voter->second->config_index == best.config_index;
  if (others_suffice || can_be_elected) {
    if (voter != copies.end()) promise(uid, voter->second->copy.end, batch);
    return true;
  }
  // A leader soon has a better report, or gives up because it cannot commit without this node.
  const auto leads = [](const auto& copy) { return copy.second->leads; };
  if (!plan_.is_abandoned && std::ranges::any_of(copies, leads)) return false;
  promise(uid, best.copy.end, batch);
  behind_in_page_[uid] = true;
  take_over_[copies.front().first].push_back(best.copy);
  return false;
}

/// An earlier promise does not count, because the comparison that made it may have been cut short.
raft::LogEnd LogComparison::own_end(GroupUid uid) const {
  const raft::Core* core = node_.core(uid);
  return core == nullptr || plan_.is_abandoned ? raft::LogEnd{} : core->log().end();
}

/// A candidate stores its term before it asks for votes. If all copies have reported, the node has
/// therefore forgotten no higher term. The promise covers a crash before the copy's own write.
void LogComparison::recall_term(GroupUid uid, raft::Term term, storage::WriteBatch& batch) {
  Group* group = node_.find(uid);
  if (group != nullptr) {
    group->core().recall_term(term);
    node_.touch(*group);
    if (group->record().hard.term >= term) return;
  }
  Promise& promise = node_.promises_[uid];
  promise.raise(term, raft::kForgottenVote);
  batch.put(storage::Keyspace::hard_state, promise_key(uid), encode_promise(promise));
}

void LogComparison::promise(GroupUid uid, raft::LogEnd end, storage::WriteBatch& batch) {
  if (plan_.is_abandoned || end <= own_end(uid)) return;
  behind_in_page_.try_emplace(uid, false);
  Promise& promise = node_.promises_[uid];
  if (end <= promise.end) return;
  promise.end = end;
  batch.put(storage::Keyspace::hard_state, promise_key(uid), encode_promise(promise));
  if (Group* group = node_.find(uid)) {
    group->core().step_down(0, end);
    node_.touch(*group);
  }
}

}  // namespace warren::replica
