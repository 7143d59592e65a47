#include "node/queues/queue/backlog_reader.h"

#include <algorithm>
#include <vector>

namespace warren::broker {

void BacklogReader::begin() {
  if (state_.ledger.next() > 1) unread_ = {1, state_.ledger.next()};
}

bool BacklogReader::read(LiveSource& source, const Note& note) {
  constexpr WorkUnits kNoteCost = 1'500;
  const RunTable& runs = state_.ledger.runs();
  std::vector<Range> live;
  while (unread_.first < unread_.end) {
    const std::uint64_t id = runs.find(unread_.first, state_.side.run_id);
    if (!runs.valid(id) || runs.at(id).first >= unread_.end) break;
    const Position end = std::min(runs.at(id).end(), unread_.end);
    live.clear();
    source.live_in(unread_.first, end, live);
    std::sort(live.begin(), live.end(),
              [](const Range& a, const Range& b) { return a.first < b.first; });
    for (const Range& range : live)
      for (Position p = range.first; p < range.end; ++p) {
        unread_.first = p;
        if (!state_.has_time()) return false;
        state_.pay(kNoteCost);
        const Run* run = open(p);
        state_.ledger.pager().read_ahead();
        if (run == nullptr) {
          state_.waits = true;
          return false;
        }
        note(MessageView(run->block->data() + run->base + state_.side.offset), p);
      }
    unread_.first = end;
  }
  unread_ = {};
  return true;
}

const Run* BacklogReader::open(Position p) {
  constexpr std::size_t kRunsLoaded = 64;  // that stay in memory for their neighbours
  const Run* run = state_.ledger.open(state_.side, p);
  if (run == nullptr || (!loaded_.empty() && run->contains(loaded_.back()))) return run;
  loaded_.push_back(p);
  if (loaded_.size() > kRunsLoaded) {
    const bool has_room =
        state_.ledger.pager().resident_bytes() <= state_.ledger.options().resident_bytes_min;
    if (!has_room && !run->contains(loaded_.front())) state_.ledger.cool(loaded_.front());
    loaded_.pop_front();
  }
  return run;
}

}  // namespace warren::broker
