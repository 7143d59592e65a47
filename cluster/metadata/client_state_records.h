#pragma once
// How the catalogue applies and encodes ChangeClientState. Private to this room.

#include "cluster/metadata/records.h"

namespace warren::metadata {

/// `vhost` is null if the command's virtual host does not exist.
/// Errors: not_found, conflict, invalid_argument.
Result<Applied> apply_client_state(Vhost* vhost, const ChangeClientState& change);

void write(const ChangeClientState& from, pb::ChangeClientState& to);
Command read_client_state(const pb::ChangeClientState& from);

}  // namespace warren::metadata
