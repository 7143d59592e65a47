#pragma once
// Returns memory that this process has freed to the operating system.

#include <string_view>

namespace warren {

/// Returns the free pages at most once a second, because doing so can take milliseconds. Does
/// nothing without jemalloc. Thread safety: any thread.
void return_free_pages();

/// Returns the whole pages within `bytes`, which read as zeros afterwards.
/// Requires: the bytes are on the heap, and their contents are no longer needed.
void discard_pages(std::string_view bytes);

}  // namespace warren
