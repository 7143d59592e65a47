#pragma once
// Whether copies are up to date, as their leaders see it. A copy is when it has, within a second,
// all that was committed when the question came: load alone does not make it look behind.

#include <cstdint>
#include <functional>
#include <string>

#include "cluster/membership/lag.h"
#include "node/control/admin.h"

namespace warren::server {

struct LagQuestion {
  membership::Need need{};
  metadata::QueueUid queue{0};  ///< 0 = all queues
  bool only_running{false};     ///< copies on nodes that do not answer are not waited for
};

/// Gets the reason in words; an empty one when the need is met.
using LagAnswer = std::function<void(std::string)>;

/// Asks the leaders about this node. `done` is not called when the caller has gone or the call has
/// failed. A leader of the first release cannot say it, and its copies count as up to date.
void ask_lag(const AdminCall& call, LagQuestion question, LagAnswer done);

/// Why the majorities of the metadata and of all queues would not go on at once without this node.
void ask_quorum_critical(const AdminCall& call, membership::Need need, LagAnswer done);

/// Runs `ask` again and again until it gives no reason, and then answers the call. When the
/// caller's time is up, the call fails with `late` and the last reason.
void await_no_reason(const AdminCall& call, std::string late,
                     std::function<void(const AdminCall&, LagAnswer)> ask);

/// The control method by which a node asks a leader.
void member_lag(AdminCall& call);

}  // namespace warren::server
