#include "node/queues/queue/delivery/requeued_line.h"

#include <algorithm>

namespace warren::broker {

void RequeuedLine::push(Position p, Position before) {
  positions_.insert(p, p + 1);
  if (!entries_.empty() && entries_.back().before == before && entries_.back().range.end == p)
    ++entries_.back().range.end;
  else
    entries_.push_back({{p, p + 1}, before});
}

void RequeuedLine::erase(Range range) {
  positions_.erase(range.first, range.end);
  auto at = std::ranges::find_if(entries_, [range](const Entry& entry) {
    return entry.range.first <= range.first && range.first < entry.range.end;
  });
  const Entry earlier{{at->range.first, range.first}, at->before};
  at->range.first = range.end;
  if (at->range.first == at->range.end) at = entries_.erase(at);
  if (earlier.range.first < earlier.range.end) entries_.insert(at, earlier);
}

std::size_t RequeuedLine::memory_bytes() const {
  constexpr std::size_t kMapNodeBytes = 64;
  return sizeof *this + entries_.size() * sizeof(Entry) + positions_.range_count() * kMapNodeBytes;
}

}  // namespace warren::broker
