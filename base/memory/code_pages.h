#pragma once
// Returns the resident pages of the program's files to the operating system.

namespace warren {

/// Unmaps the unchanged read-only pages of the program and its libraries. The kernel maps those
/// that are used again from its cache. Loading and initialising a node touches about 7 MB that it
/// never needs again, and these would count as its memory.
void release_code_pages();

}  // namespace warren
