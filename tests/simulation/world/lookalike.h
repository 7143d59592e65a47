#pragma once
// Bytes for message bodies that look like the write-ahead log of a store.

#include <string>

namespace warren::simulation {

/// A log fragment with a whole, sealed batch, as the log of another and much older store holds it.
const std::string& batch_of_another_store();

}  // namespace warren::simulation
