#pragma once
// Writes a backup of a store that no node has open, for `backup create --data-dir`.

#include "base/result.h"
#include "node/backup/frames.h"
#include "node/backup/selection.h"
#include "node/offline/closed_store.h"

namespace warren::server {

/// A queue that is damaged, or of which the store has no copy, is marked as incomplete in the
/// backup. Errors: those of the sink; not_found (the selection is empty).
Result<> write_store_backup(const ClosedStore& closed, const backup::Selection& selection,
                            backup::ByteSink sink);

}  // namespace warren::server
