#include "node/queues/logs/hand_overs.h"

#include <algorithm>
#include <utility>

#include "base/plumbing/probe.h"
#include "cluster/replica/pacer.h"
#include "node/queues/logs/group_members.h"
#include "node/queues/queue/alteration/redefinition.h"
#include "node/queues/queue/queue.h"

namespace warren::queue_logs {

HandOvers::HandOvers(Links links) : links_(std::move(links)) {
  replica::Pacer& pacer = links_.replica.pacer();
  pacer.defers_transfer = std::bind_front(&HandOvers::defer, this);
  pacer.has_unlogged_state = [this](metadata::QueueUid uid) {
    const auto queue = links_.queue(uid);
    return queue && queue->has_unlogged_backlog();
  };
  pacer.before_transfer = [this](metadata::QueueUid uid) {
    if (const auto queue = links_.queue(uid)) queue->close_delivery_window();
    links_.propose(uid);
  };
}

Result<void> HandOvers::begin(metadata::QueueUid uid, raft::NodeId to) {
  if (const auto backlog = links_.members.backlog_of(uid); backlog != UnloggedBacklog::none)
    return make_error(Errc::unavailable,
                      backlog == UnloggedBacklog::movable
                          ? "the queue is still copying its transient messages; try again later"
                          : "the queue has transient messages that only its leader holds; it can "
                            "copy them when the leader's node has no disc alarm");
  links_.propose(uid);
  return links_.replica.transfer(uid, to);
}

bool HandOvers::awaits_dead_letters(metadata::QueueUid uid) const {
  const auto queue = links_.queue(uid);
  return queue && broker::awaits_dead_letters(*queue);
}

bool HandOvers::logs_backlog_for_voters(metadata::QueueUid uid) const {
  const raft::Core* core = links_.replica.core(uid);
  return core != nullptr && core->role() == raft::Role::leader &&
         core->config().voters.size() > 1 &&
         links_.members.backlog_of(uid) == UnloggedBacklog::movable;
}

/// An impossible transfer is not deferred, so that its caller gets the error.
bool HandOvers::defer(metadata::QueueUid uid, raft::NodeId to) {
  const raft::Core& core = *links_.replica.core(uid);
  if (core.role() != raft::Role::leader || core.transferee() != raft::kNoNode ||
      to == core.self() || !core.config().is_voter(to))
    return false;
  waiting_.erase(uid);
  if (!awaits_dead_letters(uid)) return false;
  waiting_[uid] = {to, core.term()};
  return true;
}

void HandOvers::look_at(metadata::QueueUid uid) {
  if (const auto queue = links_.queue(uid); queue && broker::Redefinition::awaits_new_term(*queue))
    altered_.push_back(uid);
}

/// The next term knows only the messages that are in the log.
void HandOvers::renew_terms() {
  constexpr std::size_t kLooksPerTurn = 1'024, kTermsPerTurn = 8;
  std::size_t renewed = 0;
  for (auto n = std::min(altered_.size(), kLooksPerTurn); n > 0 && renewed < kTermsPerTurn; --n) {
    const metadata::QueueUid uid = altered_.front();
    altered_.pop_front();
    const auto queue = links_.queue(uid);
    if (!queue || !broker::Redefinition::awaits_new_term(*queue)) continue;
    if (queue->has_unlogged_backlog() || awaits_dead_letters(uid) || !links_.propose(uid)) {
      altered_.push_back(uid);
      continue;
    }
    queue->close_delivery_window();
    links_.propose(uid);
    WARREN_PROBE("an altered queue begins a new term");
    links_.renew_term(uid);
    ++renewed;
  }
}

void HandOvers::go_on() {
  renew_terms();
  if (waiting_.empty()) return;
  for (const auto& [uid, transfer] : std::exchange(waiting_, {}))
    if (const raft::Core* core = links_.replica.core(uid);
        core != nullptr && core->term() == transfer.term)
      (void)links_.replica.transfer(uid, transfer.heir);
}

}  // namespace warren::queue_logs
