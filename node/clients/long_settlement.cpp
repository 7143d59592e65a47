#include "node/clients/long_settlement.h"

#include <algorithm>
#include <map>
#include <utility>

#include "node/clients/subscriptions.h"

namespace warren::broker {

namespace {

constexpr WorkUnits kSettlementCost = 150;

/// Returns must not outrun their queue, because this node remembers them until it has caught up.
WorkUnits allowance_of(Settle how) {
  constexpr WorkUnits kReturnAllowance = 700, kRejectionAllowance = 3'000;
  if (how == Settle::ack) return kSettlementCost;
  return is_rejection(how) ? kRejectionAllowance : kReturnAllowance;
}

}  // namespace

bool LongSettlement::is_long(std::uint64_t first, std::uint64_t last) const {
  return last - first >= kSettledAtOnce &&
         channel_.unacked_from(last + 1) - channel_.unacked_from(first) > kSettledAtOnce;
}

void LongSettlement::start(Request request, Done done) {
  if (run_) {
    run_->request = std::move(request);
    return;
  }
  run_ = std::make_unique<Run>(Run{std::move(request), std::move(done)});
  WorkLine& work = channel_.caller_.broker().work();
  ClientSession* const connection = channel_.caller_.connection();
  work.add([this, &work, alive = channel_.caller_.alive(),
            debt = connection == nullptr ? nullptr : connection->debts.begin_work()] {
    if (alive.expired()) return false;
    if (settle_some(work.budget())) return true;
    const auto ended = std::move(run_);
    if (ended->each) channel_.clear_kept();
    channel_.resume_consumers();
    ended->done();
    return false;
  });
}

void LongSettlement::start_commit(VisitQueue each, Done done) {
  start({}, std::move(done));
  run_->each = std::move(each);
}

void LongSettlement::finish() {
  TurnBudget unlimited;
  while (run_ && settle_some(unlimited)) continue;
}

/// Returns true if it must be called again.
bool LongSettlement::settle_some(TurnBudget& budget) {
  std::map<metadata::QueueUid, QueueEndpoint*> queues;
  Request& request = run_->request;
  bool is_cut = false, has_more = true;
  while (has_more && !is_cut && budget.has_room()) {
    const std::size_t from = channel_.unacked_from(request.first);
    const std::size_t end = channel_.unacked_from(request.last + 1);
    const std::size_t to =
        from + std::min<std::size_t>(end - from, budget.room_for(allowance_of(request.how)));
    budget.pay(kMicrosecondOfWork + static_cast<WorkUnits>(to - from) * kSettlementCost);
    is_cut = to != end;
    request.first = is_cut ? channel_.unacked_[to].tag : request.last + 1;
    for (std::size_t i = from; request.kept != 0 && i < to; ++i) {
      const auto& delivery = channel_.unacked_[i];
      if (delivery.queue == nullptr || delivery.kept != request.kept) continue;
      queues.try_emplace(delivery.queue->def().uid, delivery.queue);
      --channel_.kept_count_;
    }
    settle_part(from, to);
    has_more = is_cut || take_next_kept();
  }
  for (const auto& [uid, queue] : queues) run_->each(*queue);
  channel_.trim_unacked();
  return has_more;
}

bool LongSettlement::take_next_kept() {
  const std::uint32_t done = run_->request.kept;
  if (!run_->each || done == channel_.kept_.size()) return false;
  const auto& next = channel_.kept_[done];
  run_->request = {.first = next.first, .last = next.last, .how = next.how, .kept = done + 1};
  return true;
}

void LongSettlement::settle_part(std::size_t from, std::size_t to) {
  const Request& request = run_->request;
  if (request.holder != 0) return channel_.settle_of(request.holder, from, to, request.how);
  channel_.settle_range(from, to, request.how, request.kept, request.headers);
}

}  // namespace warren::broker
