#include "cluster/placement/usage_history.h"

#include <algorithm>
#include <tuple>
#include <utility>

namespace warren::placement {

void UsageHistory::Average::add(double sample, Millis elapsed) {
  constexpr Millis kLongestMs = Millis{48} * 3'600'000;
  if (covers_ms == 0 && sample == 0) return;
  const bool was_in_lull = is_in_lull();
  last = sample;
  covers_ms = std::max(std::min(covers_ms + elapsed, kLongestMs), elapsed);
  value += (sample - value) * static_cast<double>(elapsed) / static_cast<double>(covers_ms);
  if (was_in_lull && sample >= value) has_recurred = true;
}

bool UsageHistory::update(Survey& survey, Millis now, Millis least_ms) {
  constexpr double kLargeBytes = 1 << 20, kBusyLoad = 10;
  auto& queues = survey.queues;
  std::ranges::sort(queues, {}, [](const QueueFacts& q) { return std::tuple(q.uid, ~q.term); });
  const auto is_same = [](const QueueFacts& a, const QueueFacts& b) { return a.uid == b.uid; };
  queues.erase(std::unique(queues.begin(), queues.end(), is_same), queues.end());

  const Millis elapsed = std::max<Millis>(now - std::exchange(updated_at_, now), 1);
  const std::vector<Entry> former = std::exchange(entries_, {});
  entries_.reserve(queues.size());
  auto known = former.begin();
  bool is_complete = true;
  const auto keep_missed_before = [&](QueueId uid) {
    for (; known != former.end() && known->uid < uid; ++known) {
      if (known->was_missed || (known->bytes.value < kLargeBytes && known->load.value < kBusyLoad))
        continue;
      entries_.emplace_back(*known).was_missed = true;
      is_complete = false;
    }
  };
  for (QueueFacts& queue : queues) {
    keep_missed_before(queue.uid);
    const bool is_known = known != former.end() && known->uid == queue.uid;
    Entry& entry = entries_.emplace_back(is_known ? *known++ : Entry{queue.uid});
    // Each leader counts from zero, so an interval with a change of leader is left out.
    if (is_known && !entry.was_missed && entry.term == queue.term && queue.work >= entry.work) {
      const auto work = static_cast<double>(queue.work - entry.work);
      entry.load.add(work * 1000 / static_cast<double>(elapsed), elapsed);
    }
    entry.bytes.add(static_cast<double>(queue.bytes), is_known ? elapsed : 1);
    entry.term = queue.term;
    entry.work = queue.work;
    entry.was_missed = false;
    queue.load = entry.load.covers_ms >= least_ms ? entry.load.usual() : 0;
    // A backlog comes and goes, but a stream keeps its messages.
    queue.usual_bytes =
        queue.is_stream ? queue.bytes : static_cast<std::uint64_t>(entry.bytes.usual());
  }
  keep_missed_before(~QueueId{0});
  return is_complete;
}

}  // namespace warren::placement
