#pragma once
// Passes a call to the leader of the metadata, for work that runs only there.

#include <functional>
#include <string>

#include "node/control/admin.h"

namespace warren::server {

inline constexpr Millis kLeaderCommandMs = 300'000;

/// Null while no other node is known to lead the metadata.
const metadata::MemberDef* other_metadata_leader(const AdminCall& call);

void ask_metadata_leader(const AdminCall& call, const std::string& leader,
                         const std::string& method, Millis limit,
                         std::function<void(const Result<transport::CallAnswer>&)> then);

using LeaderCommand = void (*)(const AdminCall&);

/// Calls `run` if this node leads, and otherwise `method` on the leader. It waits for an election.
void run_on_metadata_leader(const AdminCall& call, const std::string& method, LeaderCommand run,
                            Millis waited = 0);

}  // namespace warren::server
