#pragma once
// How the members' rows of each cluster-wide list are merged: the values of `AdminMethod::merge`.

#include <memory>
#include <optional>
#include <set>

#include "node/control/admin.h"

namespace warren::server {

/// Shows the rows of all members that answer.
std::unique_ptr<RowMerger> concatenate_rows(const AdminCall& call);
/// Shows each queue once. A queue for which no member answers is shown as down.
std::unique_ptr<RowMerger> merge_queue_rows(const AdminCall& call);
/// Shows the queues of a silent member with a null key.
std::unique_ptr<RowMerger> merge_queue_ranks(const AdminCall& call);
/// Asks only the queue's member when the call names one queue.
std::unique_ptr<RowMerger> merge_consumer_rows(const AdminCall& call);
/// Shows a silent member as not running.
std::unique_ptr<RowMerger> merge_node_rows(const AdminCall& call);
/// Shows all shovels as idle when the metadata leader, which runs them, is silent.
std::unique_ptr<RowMerger> merge_shovel_rows(const AdminCall& call);
/// Adds up the counters of each exchange.
std::unique_ptr<RowMerger> merge_exchange_counts(const AdminCall& call);

/// The queues that the argument `name` or `queue_uids` chooses; nothing if the call has neither.
std::optional<std::set<metadata::QueueUid>> chosen_queues(const AdminCall& call);

}  // namespace warren::server
