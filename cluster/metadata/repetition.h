#pragma once
// Recognises a command that only repeats a definition of the catalogue. Pure.

#include "cluster/metadata/catalogue.h"

namespace warren::metadata {

/// Returns true only if the command would succeed, and would change neither the catalogue nor its
/// rows. Declarations of queues and exchanges are left to their callers, who need the object.
bool is_repetition(const Catalogue& catalogue, const Command& command);

}  // namespace warren::metadata
