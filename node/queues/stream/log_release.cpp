#include "node/queues/stream/log_release.h"

#include <algorithm>

namespace warren::broker {

bool LogRelease::is_due(const StreamIndex& index, LogIndex through) const {
  if (index.first_entry() == 0) return false;  // Each checkpoint drops the whole log.
  // An index merges its blocks only after the first release.
  constexpr std::size_t kLargeIndexBytes = 24 << 10;
  if (!proposed_ && !index.released() && index.memory_bytes() > kLargeIndexBytes) return true;
  const LogIndex done =
      std::max({proposed_.value_or(0), index.released().value_or(0), index.first_entry()});
  return through >= done + kLeastEntries &&
         through - done - index.chunks().count(done + 1, through) >= kLeastEntries;
}

std::optional<LogIndex> LogRelease::append_if_due(const StreamIndex& index, QueueLog& log,
                                                  LogIndex committed) {
  const auto through = is_due(index, committed) ? log.releasable() : std::nullopt;
  if (!through || !is_due(index, *through)) return std::nullopt;
  proposed_ = through;
  return log.append(encode_release(*through), {}, nullptr);
}

}  // namespace warren::broker
