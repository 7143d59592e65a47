#include "node/standby/link/read_ahead.h"

#include <algorithm>
#include <utility>

namespace warren::standby {
namespace {

/// A smaller slice that reaches the end of its queue shows that fewer reads are enough.
constexpr std::size_t kBusySliceBytes = kReadBytes / 8;
/// A slice that takes longer has waited for the link or for the standby's disc. More reads would
/// only delay the other queues and the definitions.
constexpr Millis kCongestedMs = 1000;

}  // namespace

void ReadAhead::extend(metadata::QueueUid queue, const json::object& row, Millis asked,
                       std::uint64_t live_from) {
  const std::uint64_t bytes = number_in(row, "size");
  const bool is_behind = flag_in(row, "more");
  if (bytes > kOversizedSliceBytes || (!is_behind && bytes < kBusySliceBytes)) return;

  std::size_t open = has_reads(queue) ? windows_.at(queue).size() : 0;
  // One share stays free for the next queue that becomes busy.
  const std::size_t shares = windows_.size() + (open == 0 ? 2 : 1);
  const bool is_congested = clock_.steady_ms() - asked > kCongestedMs;
  const std::size_t limit = is_congested ? 1 : std::max<std::size_t>(1, kReadsMax / shares);
  const std::size_t wanted = std::min(limit, open + (is_behind ? 2 : 1));
  for (; open < wanted && slots_in_use() < kReadsMax; ++open)
    ask(queue, open == 0 ? number_in(row, "next") : 0, live_from);
}

void ReadAhead::ask(metadata::QueueUid queue, std::uint64_t from, std::uint64_t live_from) {
  const auto slot = std::make_shared<Slot>(Slot{tickets_, {clock_.steady_ms(), live_from}});
  windows_[queue].push_back(slot);
  primary_.ask("read_ahead", {{{"uid", queue}, {"from", from}, {"live_from", live_from}}},
               [slot](Result<Body> answer) {
                 slot->is_answered = true;
                 if (answer) slot->read.answer = std::move(*answer);
                 if (slot->taker) slot->taker(std::move(slot->read));
               });
}

void ReadAhead::take(metadata::QueueUid queue, Taker taker) {
  auto& window = windows_.at(queue);
  const std::shared_ptr<Slot> slot = std::move(window.front());
  window.pop_front();
  if (window.empty()) windows_.erase(queue);
  slot->ticket.reset();  // The read now counts as one of the puller's jobs.
  if (slot->is_answered) return taker(std::move(slot->read));
  slot->taker = std::move(taker);
}

}  // namespace warren::standby
