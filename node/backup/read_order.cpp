#include "node/backup/read_order.h"

#include <algorithm>
#include <utility>

namespace warren::backup {

void ReadOrder::update(const std::vector<QueueName>& queues, TargetsOf targets_of) {
  const TargetsOf before = std::exchange(targets_of_, std::move(targets_of));
  for (const auto& [name, state] : queues_) {
    if (!state.lost_messages) continue;
    const std::set<QueueName> known = before(name);
    for (const QueueName& target : targets_of_(name))
      if (!known.contains(target)) make_pending(target);
  }
  std::vector<QueueName> fresh;
  for (const QueueName& queue : queues)
    if (!queues_.contains(queue)) fresh.push_back(queue);
  rank_sources_first(fresh);
  rounds_left_ = kFurtherRounds;
}

void ReadOrder::begin_round() {
  --rounds_left_;
  has_round_lost_messages_ = false;
  cursor_ = 0;
  for (auto& [name, state] : queues_) {
    if (unsettled_.contains(name)) continue;
    state.visits_in_round = 0;
    pending_.insert(state.rank);
  }
}

/// The reverse of the order in which a depth-first search finishes puts each queue before its
/// targets, unless they form a cycle. One visit to each queue is then enough.
void ReadOrder::rank_sources_first(const std::vector<QueueName>& fresh) {
  std::set<QueueName> unseen(fresh.begin(), fresh.end());
  std::vector<QueueName> finished;
  std::vector<std::pair<QueueName, bool>> stack;  // true: its targets are on the stack or finished
  stack.reserve(fresh.size());
  for (const QueueName& queue : fresh) stack.emplace_back(queue, false);
  while (!stack.empty()) {
    auto [queue, expanded] = std::move(stack.back());
    stack.pop_back();
    if (expanded) {
      finished.push_back(std::move(queue));
    } else if (unseen.erase(queue) != 0) {
      stack.emplace_back(queue, true);
      for (const QueueName& target : targets_of_(queue))
        if (unseen.contains(target)) stack.emplace_back(target, false);
    }
  }
  std::ranges::reverse(finished);
  for (QueueName& queue : finished) {
    queues_[queue].rank = ranked_.size();
    pending_.insert(ranked_.size());
    ranked_.push_back(std::move(queue));
  }
}

std::vector<QueueName> ReadOrder::next(std::size_t most,
                                       const std::function<bool(const QueueName&)>& is_large) {
  if (pending_.empty() && has_round_lost_messages_ && rounds_left_ != 0) begin_round();
  std::vector<QueueName> queues;
  auto at = pending_.lower_bound(cursor_);
  if (at == pending_.end()) at = pending_.begin();
  for (bool large = false; !large && at != pending_.end() && queues.size() < most;) {
    large = is_large(ranked_[*at]);
    if (large && !queues.empty()) break;
    queues.push_back(ranked_[*at]);
    cursor_ = *at + 1;
    at = pending_.erase(at);
  }
  return queues;
}

void ReadOrder::visited(const QueueName& queue, bool messages_left_unread) {
  State& state = queues_.at(queue);
  ++state.visits;
  ++state.visits_in_round;
  if (!messages_left_unread) return;
  state.lost_messages = has_round_lost_messages_ = true;
  for (const QueueName& target : targets_of_(queue)) make_pending(target);
}

void ReadOrder::make_pending(const QueueName& queue) {
  const auto found = queues_.find(queue);
  if (found == queues_.end()) return;
  if (found->second.visits_in_round < kMostVisits)
    pending_.insert(found->second.rank);
  else
    unsettled_.insert(queue);
}

}  // namespace warren::backup
