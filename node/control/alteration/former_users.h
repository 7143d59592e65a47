#pragma once
// Finds the consumers that would be refused at their next connection if the former arguments of
// their queue ended. Only a consumer's own node knows its habits, so all nodes are asked.
// Owner: the loop's thread.

#include <functional>

#include "node/broker/alteration/alteration.h"
#include "node/control/admin.h"

namespace warren::server {

/// Answers with the habits of this node's consumers of the queue `name`.
void member_consumer_habits(AdminCall& call);

/// Passes the request on with its `former_users`, possibly before it returns. The queue may have
/// changed by then. `then` is not called if the app has stopped, and the call has failed instead.
void find_former_users(const AdminCall& call, const metadata::QueueDef& queue,
                       broker::Alteration request,
                       std::function<void(const broker::Alteration&)> then);

}  // namespace warren::server
