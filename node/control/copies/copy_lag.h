#pragma once
// Checks whether replicas are up to date, as their leaders see it. A replica is up to date if,
// within a second, it has everything that was committed when the question arrived. Load alone
// therefore does not make it appear to lag.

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

/// Receives the reason why the need is not met, or an empty text if it is.
using LagAnswer = std::function<void(std::string)>;

inline constexpr std::size_t kNamedQueuesMax = 100;
/// Sends a row for a queue that fails a check, if the caller has asked for such rows.
void name_failing_queue(const AdminCall& call, const metadata::QueueDef& def);

/// Asks the leaders about this node. `done` is not called when the caller has gone or the call has
/// failed.
void ask_lag(const AdminCall& call, LagQuestion question, LagAnswer done);

/// Reports why the metadata or some queue would lose its majority, even briefly, without this node.
void ask_quorum_critical(const AdminCall& call, membership::Need need, LagAnswer done);
/// The same for the health check, which also fails for the only copy of a quorum queue or a stream.
void ask_quorum_health(const AdminCall& call, LagAnswer done);

/// Runs `ask` again and again until it gives no reason, and then answers the call. When the
/// caller's time is up, the call fails with `late` and the last reason.
void await_no_reason(const AdminCall& call, std::string late,
                     std::function<void(const AdminCall&, LagAnswer)> ask);

/// The control method by which a node asks a leader.
void member_lag(AdminCall& call);

}  // namespace warren::server
