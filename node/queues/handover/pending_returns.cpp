#include "node/queues/handover/pending_returns.h"

#include <map>
#include <utility>

#include "node/message/added_headers.h"

namespace warren::broker {

void PendingReturns::add(const Held& held, Settle how, const Headers& headers) {
  all_.push_back({{kNodeHolder, held.position, held.body_bytes, held.counts}, how, headers});
  count_weight(all_.size() - 1);
}

void PendingReturns::add_all(HeldRing held, Settle how) {
  weight_ += held.size() * (sizeof(Return) / kUnitBytes);
  released_.push_back({std::move(held), how, all_.size()});
}

void PendingReturns::list_released() {
  if (released_.empty()) return;
  const std::vector<Return> single = std::exchange(all_, {});
  std::size_t next = 0;
  for (const Released& released : std::exchange(released_, {})) {
    for (; next < released.behind; ++next) all_.push_back(single[next]);
    released.held.each([&](const Held& held) {
      all_.push_back(
          {{kNodeHolder, held.position, held.body_bytes, held.counts}, released.how, nullptr});
    });
  }
  for (; next < single.size(); ++next) all_.push_back(single[next]);
  unmark_asked();
}

void PendingReturns::count_weight(std::size_t from) {
  if (from == 0) {
    weight_ = 0;
    for (const Released& released : released_)
      weight_ += released.held.size() * (sizeof(Return) / kUnitBytes);
  }
  for (std::size_t i = from; i < all_.size(); ++i) {
    const Headers& headers = all_[i].headers;
    const bool is_first_user = headers && (i == 0 || all_[i - 1].headers != headers);
    weight_ += (sizeof(Return) + (is_first_user ? headers->size() : 0)) / kUnitBytes;
  }
}

void PendingReturns::forget_asked() {
  all_.erase(all_.begin(), all_.begin() + static_cast<std::ptrdiff_t>(asked_));
  released_.erase(released_.begin(),
                  released_.begin() + static_cast<std::ptrdiff_t>(released_asked_));
  for (Released& released : released_) released.behind -= asked_;
  unmark_asked();
  count_weight(0);
}

/// The counts of a later delivery include the earlier returns, so only their headers still matter.
void PendingReturns::keep_last_of_each() {
  std::map<Position, Return*> last;
  for (Return& one : all_) {
    Return* const earlier = std::exchange(last[one.holding.position], &one);
    if (earlier == nullptr) continue;
    earlier->holding.position = 0;
    if (earlier->headers && one.headers)
      one.headers =
          std::make_shared<const std::string>(merge_added_headers(*earlier->headers, *one.headers));
    else if (earlier->headers)
      one.headers = earlier->headers;
  }
  std::erase_if(all_, [](const Return& one) { return one.holding.position == 0; });
}

void PendingReturns::claim(std::vector<Holding>& holdings) {
  list_released();
  keep_last_of_each();
  for (Return& one : all_) {
    one.holding.claim = is_rejection(one.how) ? Claim::rejected : Claim::returned;
    holdings.push_back(one.holding);
  }
  count_weight(0);
}

void PendingReturns::settle_claimed(QueueEndpoint& leader) {
  const std::vector<Return> all = all_;  // the calls may bring about more returns
  std::vector<Position> run;
  for (std::size_t i = 0; i < all.size(); ++i) {
    const Return& one = all[i];
    if (!one.holding.is_settled()) continue;
    run.push_back(one.holding.position);
    const Return* const next = i + 1 < all.size() ? &all[i + 1] : nullptr;
    if (next != nullptr && next->holding.is_settled() && next->how == one.how &&
        next->headers == one.headers)
      continue;
    leader.settle(one.holding.holder, run, one.how,
                  one.headers ? std::string_view(*one.headers) : std::string_view());
    run.clear();
  }
}

}  // namespace warren::broker
