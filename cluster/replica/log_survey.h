#pragma once
// The remains of a log that cannot be read from its checkpoint to its end.

#include <cstddef>
#include <map>

#include "base/result.h"
#include "cluster/replica/records.h"

namespace warren::replica {

inline constexpr std::size_t kUnreadableEntriesMax = 65'536;

struct LogSurvey {
  /// Terms never fall along a log, so the neighbours of an unreadable entry bound its term. The two
  /// bounds are equal if the group's record has the term.
  struct Hole {
    raft::Term least{0};
    raft::Term most{0};
  };
  std::map<raft::Index, Hole> holes;
  raft::LogEnd end;     ///< the log ended here or later
  raft::Config config;  ///< the newest membership that can be read

  /// The end with the lowest term that the last entry can have. `end` has the highest.
  raft::LogEnd certain_end() const {
    const auto last = holes.find(end.index);
    return last == holes.end() ? end : raft::LogEnd{last->second.least, end.index};
  }
};

/// Errors: corruption beyond kUnreadableEntriesMax holes, unsupported, io.
Result<LogSurvey> survey_log(const storage::Store& store, const GroupRecord& record);

}  // namespace warren::replica
