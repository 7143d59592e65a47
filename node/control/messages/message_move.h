#pragma once
// One call of `move_messages` at the leader of the source. It works until its time is up, and
// returns the position at which the next call continues.

#include "node/control/admin.h"

namespace warren::server {

/// Errors: unavailable if a repetition of the call may succeed; conflict if the target refuses.
void move_messages_here(const AdminCall& call, const metadata::QueueDef& source);

/// Returns a sink for one attempt of the call. If a failover interrupts that, `again` is called
/// after a pause with a call for the next attempt, whose result says that its counts are uncertain.
std::shared_ptr<transport::CallSink> repeating_move_sink(const AdminCall& call,
                                                         metadata::QueueUid source,
                                                         std::function<void(AdminCall&)> again);

}  // namespace warren::server
