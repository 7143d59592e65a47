#include "node/migration/queues/queue_digest.h"

#include <fmt/format.h>

#include <utility>

namespace warren::migration {

void QueueDigest::tick(Millis polled_since) {
  constexpr std::size_t kListedMax = 500, kVisitedPerTick = 500;
  if (queues_.size() <= 2 * kListedMax) {
    next_ = last_ = std::nullopt;
    return;
  }
  if (!next_) next_ = Pass{polled_since};
  auto at = queues_.upper_bound(next_->cursor);
  for (std::size_t n = 0; n < kVisitedPerTick && at != queues_.end(); ++n, ++at) {
    Report one(0);
    at->second.report(one);
    const bool hinders = !one.obstacles.empty();
    std::vector<ObjectName>& list = hinders || one.totals.left != 0 ? next_->open : next_->settled;
    next_->cursor = at->first;
    if (list.size() < kListedMax) {
      list.push_back(at->first);
      continue;
    }
    next_->totals += one.totals;
    next_->failed += one.failed_rows;
    ++next_->rows;
    if (hinders) ++next_->hindering;
  }
  if (at == queues_.end()) last_ = std::exchange(next_, std::nullopt);
}

void QueueDigest::report(Report& report) const {
  for (const std::vector<ObjectName>* list : {&last_->open, &last_->settled})
    for (const ObjectName& name : *list)
      if (const auto queue = queues_.find(name); queue != queues_.end())
        queue->second.report(report);
  report.totals += last_->totals;
  report.row_count += last_->rows;
  report.failed_rows += last_->failed;
  if (last_->since < report.since)
    ++report.unchecked;
  else if (last_->hindering != 0)
    report.obstacles.add(
        fmt::format("{} further queues have messages, consumers or errors", last_->hindering));
}

}  // namespace warren::migration
