#pragma once
// Logs of queues that are older than their groups: the first release kept a durable queue in the
// journal of one node. Such a log becomes the beginning of the group's log where it lies.

#include "cluster/replica/state_machine.h"
#include "storage/api/store.h"

namespace warren::queue_logs {

/// False while the log needs an entry that is too large to go to another node: the first release
/// wrote a publish of any size as one. Errors: corruption, io.
Result<bool> fits_a_group(const storage::Store& store, storage::GroupUid uid);

/// Writes the record of a group of `self` alone over the log of this uid; true when there is one
/// now that was not there. The log is read once, its entries stay as they are, and behind them it
/// says that the transient messages among them are gone, unless the queue `keeps_transients`.
/// Start-up; may be repeated after a crash at any point. Errors: corruption, io.
Result<bool> adopt_log(storage::Store& store, storage::GroupUid uid, raft::NodeId self,
                       bool keeps_transients);

}  // namespace warren::queue_logs
