#pragma once
// Configures jemalloc for this process. With another allocator these functions do nothing.

namespace warren {

/// Requires: no other thread yet.
void prepare_allocator();

/// Restarts jemalloc's background thread, which does not survive a fork.
void restart_allocator_thread();

}  // namespace warren
