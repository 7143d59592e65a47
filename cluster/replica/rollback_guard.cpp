#include "cluster/replica/rollback_guard.h"

#include <algorithm>
#include <utility>

#include "cluster/raft/quorum.h"
#include "cluster/replica/pacer.h"
#include "cluster/replica/replica_node.h"

namespace warren::replica {

namespace {

using HistoryState = StoreHistory::State;

constexpr Millis kStampReportMs = 100;
constexpr Millis kReportWriteMs = 5;   // A busy node reports only one write in this time.
constexpr Millis kWriteMarksMs = 500;  // Marks also travel with every other synced write.
/// A node that must yield takes no entries for this long, so that it can set its store aside
/// before a leader shortens its logs.
constexpr Millis kYieldIsolationMs = 5'000;
constexpr storage::GroupUid kAllWoken = ~storage::GroupUid{0};

void add_disc_node(std::vector<raft::NodeId>& nodes, raft::NodeId node, raft::NodeId self) {
  if (node != self && std::ranges::count(nodes, node) == 0) nodes.push_back(node);
  std::ranges::sort(nodes);
}

/// Replaces the options with a copy that may be changed.
std::shared_ptr<raft::Options> make_changeable(std::shared_ptr<const raft::Options>& options) {
  auto copy = std::make_shared<raft::Options>(*options);
  options = copy;
  return copy;
}

/// The list of members has gone back in time with the store. A newer log of the metadata names the
/// voters that have joined since.
void add_newer_voters(std::vector<raft::NodeId>& nodes, const LogPage& page,
                      const raft::Core* own) {
  if (own == nullptr || page.logs.empty()) return;
  const LogReport& theirs = page.logs.back();
  if (theirs.copy.group != kMetadataGroup || theirs.copy.end <= own->log().end()) return;
  for (const raft::NodeId voter : theirs.config.voters) add_disc_node(nodes, voter, own->self());
}

}  // namespace

RollbackGuard::RollbackGuard(ReplicaNode& node, Links links)
    : node_(node),
      links_(std::move(links)),
      run_(node.options_.incarnation),
      permits_(make_changeable(node.context_.raft), node.context_.patient_raft),
      woken_to_(kAllWoken) {
  node_.context_.guard = this;
}

RollbackGuard::~RollbackGuard() { node_.context_.guard = nullptr; }

RollbackGuard* RollbackGuard::of(const ReplicaNode& node) { return node.context_.guard; }

Result<void> RollbackGuard::load(bool takes_over) {
  auto history = StoreHistory::load(node_.store_);
  if (!history) return history.error();
  history_ = std::move(*history);
  durable_ = history_.last;
  disc_nodes_ = links_.disc_nodes();
  had_history_ = history_.last.count != 0;
  is_enabled_ = had_history_ || !history_.marks.empty();
  if (takes_over && state() == HistoryState::abandoned) history_.state = HistoryState::sound;
  // A store without a history may be a snapshot from before the first stamp. Its node cannot
  // expect answers, but its queues wait for the metadata, and so for the nodes that know better.
  if (!disc_nodes_.empty() || state() != HistoryState::sound) permit(!had_history_, false);
  return {};
}

void RollbackGuard::tick() {
  if (node_.failed_) return;
  const Millis now = node_.clock_.steady_ms();
  if (times_.greet_until == 0) times_.greet_until = now + kGreetingMs;
  const bool is_sound = state() == HistoryState::sound;
  if (is_sound || links_.has_leader()) disc_nodes_ = links_.disc_nodes();
  if (!is_sound) {  // The list may lack members: the voters, and the nodes that report stamps.
    const raft::NodeId self = node_.options_.self;
    if (const raft::Core* metadata = node_.core(kMetadataGroup); metadata && links_.has_leader())
      for (const raft::NodeId voter : metadata->config().voters)
        add_disc_node(disc_nodes_, voter, self);
    for (const auto& [node, mark] : history_.marks)
      if (mark.count != 0 && has_greeted(node) && node_.peers_.answers(node))
        add_disc_node(disc_nodes_, node, self);
    compare_logs();
  }
  update_permits();
  wake_sole_voters();
  is_enabled_ = is_enabled_ || !node_.shared_.peers().empty();
  if (!is_enabled_) return;
  const auto is_gone = [this](raft::NodeId node) {
    return node != node_.options_.self && std::ranges::count(disc_nodes_, node) == 0 &&
           !node_.shared_.peers().contains(node);
  };
  std::erase_if(peers_, [&](const auto& peer) { return is_gone(peer.first); });
  std::erase_if(once_outdated_, is_gone);
  permits_.forget_if(is_gone);
  // The list of members may be old until the metadata has a leader.
  if (history_.marks.size() > 2 * raft::kMaxLearners && links_.has_leader())
    std::erase_if(history_.marks, [&](const auto& mark) { return is_gone(mark.first); });
  for (const raft::NodeId node : disc_nodes_) peers_.try_emplace(node);
  for (const auto& [node, sums] : node_.shared_.peers()) peers_.try_emplace(node);
  for (auto& [node, peer] : peers_) {
    if (now >= peer.report_at && (peer.wants_answer || awaits_answer(node, peer)))
      report_to(node, peer);
  }
  if (!unwritten_.marks || now < times_.write_marks) return;
  times_.write_marks = now + kWriteMarksMs;
  Turn turn;
  node_.submit(turn);
}

// ---- stamps and marks ---------------------------------------------------------------------------

void RollbackGuard::stamp(Turn& turn) {
  // Marks alone get no stamp. Otherwise two idle nodes would keep each other writing.
  const bool has_news = unwritten_.runs || (!turn.batch.empty() && !peers_.empty());
  if (std::exchange(unwritten_.marks, false)) history_.put_marks(turn.batch);
  // A node that forgets its store with every start has no history.
  if (!is_enabled_ || !has_news || !node_.options_.raft.may_vote) return;
  if (history_.last.run != run_) {
    history_.adopt(history_.last);
    history_.last.run = run_;
    unwritten_.runs = true;
  }
  ++history_.last.count;
  history_.put_last(turn.batch);
  if (std::exchange(unwritten_.runs, false)) history_.put_runs(turn.batch);
  turn.durable.emplace_back([this, count = history_.last.count] { on_durable(count); });
}

/// The other nodes hear of a write together with its acknowledgements, and not at the next tick.
void RollbackGuard::on_durable(std::uint64_t count) {
  durable_ = {run_, count};
  const Millis now = node_.clock_.steady_ms();
  if (now < times_.report_write) return;
  times_.report_write = now + kReportWriteMs;
  for (auto& [node, peer] : peers_)
    if (peer.verdict == MarkVerdict::sound && node_.peers_.answers(node)) report_to(node, peer);
}

void RollbackGuard::write_history() {
  unwritten_.runs = true;
  Turn turn;
  node_.submit(turn);
}

void RollbackGuard::note_run(std::uint64_t& last_run) {
  if (std::exchange(last_run, run_) != run_) unwritten_.runs = true;
}

void RollbackGuard::on_proposal(storage::GroupUid uid, const std::vector<raft::Slice>& bodies) {
  if (history_.took_messages_in != run_ && uid != kMetadataGroup &&
      std::ranges::any_of(bodies, links_.adds_messages))
    note_run(history_.took_messages_in);
}

void RollbackGuard::send(raft::NodeId to, RollbackFrame::Payload payload) {
  const bool is_short = std::holds_alternative<StampReport>(payload);
  std::string bytes = encode_rollback_frame({node_.options_.cluster, to, run_, std::move(payload)});
  if (is_short) return node_.transport_.send_ahead(to, std::move(bytes));
  node_.transport_.send(to, std::move(bytes));
}

/// A report can be lost, so a node asks until it has heard that an abstention is over.
bool RollbackGuard::awaits_answer(raft::NodeId node, const Peer& peer) const {
  return !has_greeted(node) || (peer.verdict == MarkVerdict::sound && peer.mark != durable_) ||
         !permits_.of(node).queues;
}

void RollbackGuard::report_to(raft::NodeId to, Peer& peer) {
  const auto mark = history_.marks.find(to);
  StampReport report{peer.run, durable_, mark == history_.marks.end() ? Stamp{} : mark->second};
  report.verdict = peer.verdict;
  report.wants_answer = awaits_answer(to, peer);
  report.has_leader = links_.has_leader();
  report.mark_is_fresh = fresh_marks_.contains(to);
  report.abstains_on_metadata = !permits_.own().metadata;
  report.abstains_on_queues = !permits_.own().queues;
  peer.wants_answer = false;
  peer.report_at = node_.clock_.steady_ms() + kStampReportMs;
  send(to, report);
}

Result<void> RollbackGuard::on_frame(raft::NodeId peer, std::string_view bytes) {
  auto frame = decode_rollback_frame(bytes);
  if (!frame) return frame.error();
  if (frame->cluster != node_.options_.cluster || frame->to != node_.options_.self)
    return make_error(Errc::invalid_argument, "rollback frame: meant for another node");
  is_enabled_ = true;
  if (const auto* report = std::get_if<StampReport>(&frame->payload)) {
    on_report(peer, frame->run, *report);
  } else if (frame->run != peers_[peer].run) {
    return {};
  } else if (const auto* request = std::get_if<LogRequest>(&frame->payload)) {
    answer(peer, *request);
  } else if (comparison_) {
    LogPage& page = std::get<LogPage>(frame->payload);
    const std::size_t known = disc_nodes_.size();
    if (!is_abandoned() && !stops_waiting_ && comparison_->plan().after == 0)
      add_newer_voters(disc_nodes_, page, node_.core(kMetadataGroup));
    if (disc_nodes_.size() == known)
      comparison_->on_page(peer, std::move(page));
    else
      comparison_.reset();
  }
  return {};
}

void RollbackGuard::on_report(raft::NodeId from, std::uint64_t run, const StampReport& report) {
  Peer& peer = peers_[from];
  if (run < peer.run) {  // The frame is late, or the node was restored and its clock is early.
    Peer earlier{.run = run, .mark = {}};
    return report.wants_answer ? report_to(from, earlier) : void();
  }
  const bool is_new = run > peer.run;
  if (is_new) peer = {.run = run, .mark = {}};
  const MarkVerdict before = peer.verdict;
  peer.wants_answer = peer.wants_answer || report.wants_answer;
  if (report.to_run == run_) {
    update_permits();  // The verdict depends on whether this node has gone on.
    if (report.mark.count >= peer.mark.count) peer.mark = report.mark;
    peer.mark_is_fresh = report.mark_is_fresh;
    permits_.set(from, {!report.abstains_on_metadata, !report.abstains_on_queues});
    peer.verdict = judge(from, peer, report);
    if (report.verdict != MarkVerdict::none &&
        std::exchange(peer.said, report.verdict) != report.verdict)
      on_verdict(from, report.verdict);
    if (report.verdict == MarkVerdict::sound && report.stamp.count > history_.marks[from].count) {
      history_.marks[from] = report.stamp;
      fresh_marks_.insert(from);
      unwritten_.marks = true;
    }
    update_permits();
  }
  if (is_new || peer.verdict != before) report_to(from, peer);
}

MarkVerdict RollbackGuard::judge(raft::NodeId from, const Peer& peer, const StampReport& report) {
  if (state() == HistoryState::abandoned) return MarkVerdict::abandoned;
  if (state() == HistoryState::outdated) return MarkVerdict::outdated;
  if (peer.verdict == MarkVerdict::superseded) return peer.verdict;
  if (history_.contains(report.mark)) return MarkVerdict::sound;
  if (report.verdict == MarkVerdict::abandoned) return MarkVerdict::superseded;
  // Incarnations follow the clock, which may have been set back as well. A peer that was answered
  // earlier in this run shows that the node was resumed from a snapshot of its memory.
  const auto is_since = [&](std::uint64_t run) {
    return run > report.mark.run ||
           (run == run_ && run != report.mark.run && peer.verdict == MarkVerdict::none);
  };
  const std::string finding = fmt::format(
      "this node's data is outdated: node {} has heard of later writes. Its disc lost synced data, "
      "or an older copy of its data was restored",
      links_.name(from));
  if (!is_since(history_.served_in) && !disc_nodes_.empty()) {
    node_.logger_.error(LogArea::cluster,
                        "{}. This node leads no queue until it has compared its copies with those "
                        "of the other disc nodes",
                        finding);
    enter(HistoryState::outdated);
    return MarkVerdict::outdated;
  }
  const bool has_newer_messages =
      disc_nodes_.size() == 1 && is_since(history_.took_messages_in) && !report.has_leader;
  if (is_since(history_.had_majority_in) || has_newer_messages || disc_nodes_.empty()) {
    node_.logger_.error(LogArea::cluster,
                        "{}. The cluster has gone on from this data, and may lack confirmed "
                        "messages that the other node has",
                        finding);
    return MarkVerdict::superseded;
  }
  node_.logger_.error(LogArea::cluster,
                      "{}. This node has gone on from that data without a majority, and now gives "
                      "its queues to the other nodes",
                      finding);
  enter(HistoryState::abandoned);
  return MarkVerdict::abandoned;
}

void RollbackGuard::on_verdict(raft::NodeId from, MarkVerdict verdict) {
  if (verdict == MarkVerdict::outdated && once_outdated_.insert(from).second)
    node_.logger_.error(LogArea::cluster,
                        "node {} lost entries that it had acknowledged: its disc lost synced data, "
                        "or an older copy of its data was restored. It follows the newer copies",
                        links_.name(from));
  if (verdict != MarkVerdict::superseded || state() == HistoryState::abandoned) return;
  node_.logger_.error(LogArea::cluster,
                      "node {} has gone on from an older copy of its data while this node was away",
                      links_.name(from));
  // The only other disc node has been working alone, so nothing depends on this one.
  if (disc_nodes_.size() == 1 && node_.options_.raft.may_vote)
    return enter(HistoryState::abandoned);
  times_.isolated_until = node_.clock_.steady_ms() + kYieldIsolationMs;
  report_contradiction();
}

void RollbackGuard::report_contradiction() {
  node_.lost_entries_.try_emplace(node_.options_.self, LostEntries{kMetadataGroup, 0, 1});
}

bool RollbackGuard::has_greeted(raft::NodeId peer) const {
  const auto found = peers_.find(peer);
  return found != peers_.end() && found->second.verdict != MarkVerdict::none &&
         found->second.said != MarkVerdict::none;
}

bool RollbackGuard::is_outdated(raft::NodeId peer) const {
  const auto found = peers_.find(peer);
  return found != peers_.end() && found->second.said == MarkVerdict::outdated;
}

bool RollbackGuard::admits(raft::NodeId peer, std::uint64_t run) const {
  if (state() == HistoryState::abandoned || node_.clock_.steady_ms() < times_.isolated_until)
    return false;
  if (!had_history_ && !history_.marks.contains(peer)) return true;
  return has_greeted(peer) && peers_.at(peer).run == run &&
         peers_.at(peer).said != MarkVerdict::abandoned;
}

// ---- leading and voting -------------------------------------------------------------------------

void RollbackGuard::permit(bool metadata, bool queues) {
  node_.pacer_->set_permitted(queues);
  permits_.set(node_.options_.self, {metadata, queues});
}

/// A leader counts this node again as soon as it has this report.
void RollbackGuard::announce_permits() {
  for (auto& [node, peer] : peers_)
    if (peer.verdict != MarkVerdict::none) report_to(node, peer);
}

/// No client is served before the metadata has a leader, so the queues lose no time by waiting for
/// it. A sole voter that elected itself earlier could use a term a second time.
void RollbackGuard::update_permits() {
  if (state() != HistoryState::sound) return;
  if (const VotePermit own = permits_.own(); !own.queues) {
    const bool all_greeted =
        std::ranges::all_of(disc_nodes_, [this](raft::NodeId node) { return has_greeted(node); });
    const Millis now = node_.clock_.steady_ms();
    const bool has_waited = times_.greet_until != 0 && now >= times_.greet_until;
    if ((!all_greeted && !has_waited && !own.metadata) || now < times_.isolated_until) return;
    // A node that has lost metadata may have forgotten the deletion of a queue, and would revive it
    // with a node that has missed it. It drops such copies before it allows elections.
    const bool may_have_deleted_copies =
        node_.promises_.contains(kMetadataGroup) && node_.pacer_->holds_elections();
    const bool queues = (all_greeted || links_.has_leader()) && !may_have_deleted_copies;
    if (!own.metadata || queues) {
      woken_to_ = queues ? 0 : kMetadataGroup - 1;
      permit(true, queues);
      announce_permits();
    }
    if (!queues) return;
  }
  note_run(history_.served_in);
  if (history_.had_majority_in == run_) return;
  const auto agree = std::ranges::count_if(disc_nodes_, [this](raft::NodeId node) {
    return has_greeted(node) && peers_.at(node).verdict == MarkVerdict::sound;
  });
  if (raft::is_majority(agree + 1, disc_nodes_.size() + 1) && links_.has_leader())
    note_run(history_.had_majority_in);
}

/// A sole voter would otherwise wait for its election timeout.
void RollbackGuard::wake_sole_voters() {
  if (woken_to_ == kAllWoken) return;
  const auto wake = [this](storage::GroupUid uid, const raft::Core& core) {
    if (core.config().voters == std::vector{core.self()} && core.leader() == raft::kNoNode)
      node_.nominate(uid);
  };
  if (const raft::Core* metadata = node_.core(kMetadataGroup)) wake(kMetadataGroup, *metadata);
  auto at = node_.groups_.upper_bound(woken_to_);
  for (std::size_t n = 0; at != node_.groups_.end() && n < kLogsPerPage; ++at, ++n) {
    woken_to_ = at->first;
    wake(at->first, at->second->core());
  }
  if (at == node_.groups_.end()) woken_to_ = kAllWoken;
}

void RollbackGuard::enter(HistoryState state) {
  const bool may_have_led = permits_.own().metadata;
  history_.state = state;
  if (state == HistoryState::outdated) once_outdated_.insert(node_.options_.self);
  comparison_.reset();
  is_compared_ = false;
  permit(state == HistoryState::sound, false);
  const MarkVerdict verdict = state == HistoryState::sound      ? MarkVerdict::sound
                              : state == HistoryState::outdated ? MarkVerdict::outdated
                                                                : MarkVerdict::abandoned;
  for (auto& [node, peer] : peers_) {
    if (peer.verdict == MarkVerdict::none) continue;
    peer.verdict = verdict;
    peer.wants_answer = true;
  }
  write_history();
  if (state == HistoryState::sound || !may_have_led) return;
  for (auto& [uid, group] : node_.groups_) {
    if (group->core().role() == raft::Role::follower) continue;
    group->core().step_down(0);
    node_.touch(*group);
  }
}

// ---- the comparison of logs ---------------------------------------------------------------------

void RollbackGuard::compare_logs() {
  constexpr Millis kLogWaitingMs = 30'000;
  const bool is_abandoned = state() == HistoryState::abandoned;
  if (is_abandoned && is_compared_) return;
  LogComparison::Plan plan{{}, 0, is_abandoned, run_ + (++comparisons_ << 32)};
  std::string absent;
  bool has_fresh_mark = false;
  for (const raft::NodeId node : disc_nodes_) {
    if (!has_greeted(node) || node_.peers_.suspected(node)) {
      absent += (absent.empty() ? "" : ", ") + links_.name(node);
    } else if (peers_.at(node).said != MarkVerdict::abandoned) {
      plan.peers.push_back(node);
      has_fresh_mark = has_fresh_mark || peers_.at(node).mark_is_fresh;
    }
  }
  if (comparison_ && comparison_->is_done()) return finish_comparison();
  if (comparison_ && comparison_->plan().peers == plan.peers) return comparison_->tick();
  comparison_.reset();
  if (!absent.empty() && stops_waiting_ && !is_abandoned) plan.skipped_terms = kSkippedTerms;
  if (!absent.empty() && !stops_waiting_) {
    const Millis now = node_.clock_.steady_ms();
    if (now < times_.greet_until) return;
    if (is_abandoned) return report_contradiction();
    if (now >= times_.log_waiting) {
      times_.log_waiting = now + kLogWaitingMs;
      node_.logger_.warning(
          LogArea::cluster,
          "this node's data is outdated, and it waits for {} before it leads a queue or votes for "
          "one. Start the missing nodes. If they are lost for good, type 'rabbitmqctl "
          "forget_cluster_node' for each, or 'rabbitmqctl force_boot' if this node has not started",
          absent);
    }
    // A node that ran while this one was restored has followed the metadata up to then.
    const bool has_majority = raft::is_majority(plan.peers.size() + 1, disc_nodes_.size() + 1);
    if (is_compared_ || !has_fresh_mark || !has_majority) return;
    plan.after = kMetadataGroup - 1;
  }
  comparison_ = std::make_unique<LogComparison>(
      node_, std::move(plan),
      [this](raft::NodeId to, LogRequest request) { send(to, std::move(request)); });
  comparison_->tick();
}

/// A missing node may have led a later term with this node's vote. If that term were used again,
/// the two logs would seem to agree, and nothing would show their conflict when the node returns.
void RollbackGuard::vote_on_metadata() {
  if (Group* metadata = node_.find(kMetadataGroup)) {
    metadata->core().recall_term(metadata->core().term() + kSkippedTerms);
    node_.touch(*metadata);
  }
  permit(true, false);
  announce_permits();
}

void RollbackGuard::finish_comparison() {
  const auto done = std::move(comparison_);
  is_compared_ = true;
  if (state() == HistoryState::abandoned) return report_contradiction();
  if (done->plan().after != 0) return vote_on_metadata();
  node_.logger_.warning(LogArea::cluster,
                        "this node has compared its outdated data with the other nodes: {} copies "
                        "are behind, and are refilled before they lead again",
                        done->behind());
  if (done->taken_over() != 0)
    node_.logger_.warning(LogArea::cluster,
                          "{} copies on other nodes take over where this node had the only vote. "
                          "Messages that were confirmed on this node's disc alone are lost",
                          done->taken_over());
  if (history_.last.run != run_) history_.adopt(history_.last);
  for (const auto& [node, peer] : peers_) {
    if (!history_.contains(peer.mark)) history_.adopt(peer.mark);
    history_.last.count = std::max(history_.last.count, peer.mark.count);
  }
  history_.last.run = run_;
  enter(HistoryState::sound);
}

/// The asker has found that this node's copy is the best one, so a take-over needs no permit.
void RollbackGuard::answer(raft::NodeId to, const LogRequest& request) {
  const auto [metadata, queues] = permits_.own();
  if (state() == HistoryState::abandoned) return;
  permit(true, true);
  for (const CopyEnd& copy : request.take_over) {
    Group* group = node_.find(copy.group);
    if (group == nullptr || group->core().log().end() != copy.end) continue;
    if (group->core().role() == raft::Role::leader) group->core().step_down(0);
    group->core().peer_suspected(group->core().leader(), 0, node_.clock_.steady_ms());
    (void)node_.take_over(copy.group);  // If this fails, the asker repeats the request.
  }
  permit(metadata, queues);
  send(to, LogComparison::page_of(node_, to, request));
}

}  // namespace warren::replica
