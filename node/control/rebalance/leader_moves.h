#pragma once
// Transfers the leaderships of queues for a call, and waits for the outcome. No outcome is reported
// if the caller has gone or the app has stopped. Owner: the loop's thread.

#include <cstddef>
#include <functional>
#include <vector>

#include "cluster/placement/plan.h"
#include "node/control/admin.h"

namespace warren::server {

using TransferOutcome = std::function<void(const Result<void>&)>;

/// Asks the queue's present leader to hand over, and does not wait for the election.
void request_transfer(const AdminCall& call, const placement::Move& move, Millis limit,
                      const TransferOutcome& begun);

/// Makes the one transfer that an operator has named. Errors: the leader's refusal; unavailable,
/// shortly before the caller's deadline at the latest.
void move_leader(const AdminCall& call, const placement::Move& move, const TransferOutcome& then);

/// Carries out a plan a window at a time. `then` gets the number of leaders that did not move.
void move_leaders(const AdminCall& call, std::vector<placement::Move> moves,
                  const std::function<void(std::size_t failed)>& then);

}  // namespace warren::server
