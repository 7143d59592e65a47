#pragma once
// Replays the stored log of one group into a state machine, and goes on after damage.

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "base/result.h"
#include "cluster/replica/records.h"
#include "storage/api/store.h"

namespace warren::server {

/// The parts of one group that could not be read.
struct ReplayGaps {
  std::uint64_t entries{0};
  raft::Index first_entry{0};
  std::uint64_t messages{0};  ///< that the queue is known to hold
  bool checkpoint{false};     ///< the log was replayed from its oldest entry instead

  void add_entries(raft::Index first, std::uint64_t count);
  /// Errors: corruption, with a text that names the gaps.
  Result<void> outcome() const;
};

/// Returns false if the machine could not read the entry.
using ApplyEntry = std::function<bool(const raft::Entry&)>;

/// Restores the machine from the checkpoint, and gives each readable entry after it to `apply`.
/// Errors: unsupported, io.
Result<void> replay_readable(const storage::Store& store, const replica::GroupRecord& record,
                             replica::StateMachine& machine, const ApplyEntry& apply,
                             ReplayGaps& gaps);

}  // namespace warren::server
