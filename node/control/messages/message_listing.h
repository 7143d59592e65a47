#pragma once
// Lists or searches the messages of a queue at its leader. Each call works until its time is up,
// and says where the next one continues and how much is left.

#include "node/control/admin.h"

namespace warren::server {

/// Answers browse_messages or search_messages. Requires: this node serves the queue.
void list_messages_here(const AdminCall& call, const metadata::QueueDef& queue);

}  // namespace warren::server
