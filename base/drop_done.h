#pragma once
// Removal of finished entries from a deque whose entries finish in any order.

#include <algorithm>
#include <cstddef>

namespace warren {

/// Removes finished entries: at once from the front, and from the middle when they are the
/// majority, so that one unfinished entry cannot pin their memory. `done` counts the finished
/// entries that are still in the deque.
template <class Deque, class IsDone>
void drop_done(Deque& all, std::size_t& done, IsDone is_done) {
  constexpr std::size_t kFew = 64;
  for (; !all.empty() && is_done(all.front()); --done) all.pop_front();
  if (done <= kFew || done <= all.size() / 2) return;
  all.erase(std::remove_if(all.begin(), all.end(), is_done), all.end());
  done = 0;
}

}  // namespace warren
