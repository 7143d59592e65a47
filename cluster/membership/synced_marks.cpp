#include "cluster/membership/synced_marks.h"

#include <algorithm>

namespace warren::membership {

bool SyncedMarks::note(std::uint64_t member, std::int64_t life, std::uint64_t batches) {
  if (batches == 0) return false;  // the member has no store, or has not opened it yet
  Mark& mark = marks_[member];
  // Reports can arrive out of order. Within one process the highest count wins, and reports from
  // the previous process are ignored.
  if (life == mark.former && life != mark.life) return false;
  const bool news = mark.life != 0 && life != mark.life && batches < mark.batches && !mark.lost;
  if (life != mark.life) {
    mark.former = mark.life;
    mark.life = life;
    mark.batches = 0;
  }
  mark.batches = std::max(mark.batches, batches);
  mark.lost = mark.lost || news;
  return news;
}

std::vector<std::uint64_t> SyncedMarks::lost() const {
  std::vector<std::uint64_t> out;
  for (const auto& [member, mark] : marks_)
    if (mark.lost) out.push_back(member);
  return out;
}

}  // namespace warren::membership
