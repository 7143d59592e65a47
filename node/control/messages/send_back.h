#pragma once
// Sends dead letters back to the queues in which they died. The node that was asked decides about
// each message, and the leader of the dead-letter queue moves them in batches.

#include <optional>

#include "node/access/identity.h"
#include "node/control/admin.h"

namespace warren::server {

inline constexpr const char* kSendBackMethod = "send_back_dead_letters";

/// Runs that method with the permissions of `user`. A command-line tool has no user, and may do
/// everything. The work stops after the current batch when the call's sink is closed.
void send_back_dead_letters(const AdminCall& call, std::optional<access::Identity> user);

void add_dead_letter_methods(AdminTable& table);

}  // namespace warren::server
