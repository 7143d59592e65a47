#pragma once
// Measures the memory of this process, and returns freed memory to the operating system.

#include <cstdint>
#include <string_view>

namespace warren {

/// Returns the free pages at most five times a second, because doing so can take milliseconds. Does
/// nothing without jemalloc. Thread safety: any thread.
void return_free_pages();

/// Sets how long the allocator keeps freed pages before it returns them. It may take milliseconds,
/// and does nothing without jemalloc. Thread safety: any thread.
void retain_free_pages_for(std::int64_t milliseconds);

/// The memory of the process in bytes. The figures of the allocator are 0 without jemalloc.
struct ProcessMemory {
  std::uint64_t resident{0};
  std::uint64_t code{0};       ///< the resident pages of the program and its libraries
  std::uint64_t allocated{0};  ///< what the allocator has handed out
  std::uint64_t unused{0};     ///< the allocator's free pages, and the gaps in its other pages
};
/// It may take a millisecond. Thread safety: any thread.
ProcessMemory measure_process_memory();

/// Returns the whole pages within `bytes`, which read as zeros afterwards.
/// Requires: the bytes are on the heap, and their contents are no longer needed.
void discard_pages(std::string_view bytes);

}  // namespace warren
