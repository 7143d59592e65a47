#pragma once
// The last refused declaration of a queue, for `explain queue`. Only the client's node knows of a
// refusal, so all nodes are asked. Owner: the loop's thread.

#include "node/control/admin.h"

namespace warren::server {

/// Answers with this node's last refusal for the queue `subject`, or with an empty object.
void member_refused_declaration(AdminCall& call);

/// A sink that adds the cluster's last refusal to the result of `explain queue`. The other nodes
/// are asked while the explanation is made, so that a silent node delays the answer only once.
std::shared_ptr<transport::CallSink> with_refused_declaration(const AdminCall& call);

}  // namespace warren::server
