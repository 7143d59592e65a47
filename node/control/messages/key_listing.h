#pragma once
// `list_message_groups`: the keys of a queue with the most and with the oldest waiting messages.

#include "node/control/admin.h"

namespace warren::server {

/// Another node waits this long for the leader's answer.
inline constexpr Millis kKeyListingMs = 10'000;

/// Requires: this node serves the queue.
void list_keys_here(const AdminCall& call, metadata::QueueUid uid);

}  // namespace warren::server
