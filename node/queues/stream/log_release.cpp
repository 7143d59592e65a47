#include "node/queues/stream/log_release.h"

#include <algorithm>

namespace warren::broker {

bool LogRelease::is_due(const StreamIndex& index, LogIndex through) const {
  if (index.first_entry() == 0) return false;  // Each checkpoint drops the whole log.
  // An index merges its blocks only after the first release.
  constexpr std::size_t kLargeIndexBytes = 24 << 10;
  if (!proposed_ && !index.released() && index.memory_bytes() > kLargeIndexBytes) return true;
  // Each release merges only a part of an old index, so releases go on for as long as it shrinks.
  if (index.memory_bytes() > 2 * kLargeIndexBytes &&
      (!proposed_ || index.memory_bytes() + kLargeIndexBytes < index_bytes_))
    return true;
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
  index_bytes_ = index.memory_bytes();
  return log.append(encode_release(*through), {}, nullptr);
}

}  // namespace warren::broker
