#pragma once
// Releases the memory of a container.

namespace warren {

/// Empties a container and frees its capacity, which `c = {}` would keep.
template <class Container>
void free_memory(Container& container) {
  Container().swap(container);
}

}  // namespace warren
