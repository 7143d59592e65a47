#pragma once
// Converts the logs of queues that predate Raft groups. The first release kept a durable queue in
// the journal of one node; such a log becomes the start of the group's log, in place.

#include "cluster/replica/state_machine.h"
#include "storage/api/store.h"

namespace warren::upgrade {

/// Returns false while the log still needs an entry that is too large to send to another node. The
/// first release wrote a publish of any size as one entry. Errors: corruption, io.
Result<bool> fits_a_group(const storage::Store& store, storage::GroupUid uid);

/// Creates the record of a group with the single member `self` for the log of `uid`, and returns
/// true if the record is new. The log is read once and its entries are not changed. Unless
/// `keeps_transients` is set, the removal of the transient messages is appended. Called at startup,
/// and safe to repeat after a crash at any point. Errors: corruption, io.
Result<bool> adopt_log(storage::Store& store, storage::GroupUid uid, raft::NodeId self,
                       bool keeps_transients);

}  // namespace warren::upgrade
