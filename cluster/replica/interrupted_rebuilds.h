#pragma once
// Deals with the copies that were being rebuilt when their node had to go on alone. Nobody will
// complete such a copy, so the damaged log that it gave up is the best one left. Offline, before
// the groups are loaded.

#include "base/result.h"
#include "storage/api/store.h"

namespace warren::replica {

/// Makes the former log of each incomplete copy that copy's log again, with all its damage. A
/// former log that cannot take this place is preserved instead. Calling it again is harmless.
/// Errors: corruption, unsupported, io.
Result<void> undo_interrupted_rebuilds(storage::Store& store);

}  // namespace warren::replica
