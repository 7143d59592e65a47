#pragma once
// Carries the block into which the store has read an entry through a raft::Slice, so that the
// entry's queue can keep that block instead of a copy.

#include <span>

#include "base/split_bytes.h"
#include "cluster/raft/types.h"
#include "storage/api/log_cursor.h"
#include "storage/api/store.h"

namespace warren::replica {

/// As read_entry, but the body may have a tail.
Result<raft::Entry> read_split_entry(storage::LogCursor& cursor, storage::GroupUid uid,
                                     raft::Index index, raft::Index bare_to);
/// Copies the bodies that leave more than a quarter of their block unused, together with their
/// neighbours in `run`. A queue counts only its own bytes, so it must not keep those of others.
/// Requires: read_split_entry has returned the bodies.
void leave_sparse_blocks(std::span<raft::Slice* const> run);
/// Copies the body unless read_split_entry has returned it.
SplitBytes split_bytes_of(const raft::Slice& body);

}  // namespace warren::replica
