#pragma once
// Returns memory that this process has freed to the operating system.

namespace warren {

/// Returns the free pages at most once a second, because doing so can take milliseconds. Does
/// nothing without jemalloc. Thread safety: any thread.
void return_free_pages();

}  // namespace warren
