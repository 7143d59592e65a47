#pragma once
// The sentences of `explain queue` about votes and discs. Owner: the loop's thread.

#include <string>
#include <vector>

#include "node/app/app.h"
#include "node/control/admin.h"

namespace warren::server {

struct DiscNotes {
  bool is_on_one_disc{false};
  std::string refusal;  ///< why the queue refuses publishes; empty if it does not
};
/// Of a queue that this node serves.
DiscNotes disc_notes(const AdminCall& call, metadata::QueueUid uid);

/// Explains, from this node's replica, why the running replicas do not serve the queue.
std::vector<std::string> why_no_leader(const AdminCall& call, const metadata::QueueDef& def,
                                       const raft::Core& core);

}  // namespace warren::server
