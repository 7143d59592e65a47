#pragma once
// The calls that the leaders of a dead-letter queue and of its targets answer. Any other node
// passes them on.

#include "node/control/admin.h"

namespace warren::server {

/// The most messages that are sent back at once. A target remembers more than these, so it
/// recognises a batch that a new leader repeats.
inline constexpr std::size_t kDeadLetterBatch = 256;

/// Lists ready messages with their last deaths, and leaves them untouched.
void list_dead_letters(AdminCall& call);
/// Sends the named messages back, and answers when the removals are durable. It may be repeated.
void send_back_batch(AdminCall& call);
/// Counts how many of the named messages of the queue `source` have arrived in the call's queue.
void count_sent_back(AdminCall& call);

}  // namespace warren::server
