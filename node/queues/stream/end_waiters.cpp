#include "node/queues/stream/end_waiters.h"

#include <utility>
#include <vector>

namespace warren::broker {

void EndWaiters::add(HolderId reader, Position end, Done done) {
  release_range(reader, reader + 1);
  waiters_.insert_or_assign(reader, Waiter{end, std::move(done)});
}

// In both functions, a callback may call the stream again.

void EndWaiters::answer(const HasReached& has_reached) {
  std::vector<Done> due;
  for (auto at = waiters_.begin(); at != waiters_.end();) {
    const auto waiter = at++;
    if (!has_reached(waiter->first, waiter->second.end)) continue;
    due.push_back(std::move(waiter->second.done));
    waiters_.erase(waiter);
  }
  for (const Done& done : due) done({.is_at_end = true});
}

void EndWaiters::release_range(HolderId first, HolderId end, QueueError error) {
  std::vector<Done> due;
  for (auto at = waiters_.lower_bound(first); at != waiters_.end() && at->first < end;
       at = waiters_.erase(at))
    due.push_back(std::move(at->second.done));
  for (const Done& done : due) done({error});
}

}  // namespace warren::broker
