#include "node/app/core/pending_estimates.h"

#include <utility>

namespace warren::server {

bool PendingEstimates::add(std::uint64_t uid, OnEstimate done) {
  std::deque<OnEstimate>& equal = questions_[uid];
  equal.push_back(std::move(done));
  return equal.size() == 1;
}

std::function<bool()> PendingEstimates::end(std::uint64_t uid,
                                            const broker::QueueEstimate& estimate) {
  return [estimate, open = std::move(questions_.extract(uid).mapped())]() mutable {
    open.front()(estimate);
    open.pop_front();
    return !open.empty();
  };
}

}  // namespace warren::server
