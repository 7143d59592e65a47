#pragma once
// The calls of the control method follow_stream. Pure.

#include <functional>

#include "node/migration/core/estate.h"
#include "node/queues/stream/follow_exchange.h"

namespace warren::migration {

using FollowReply = std::function<void(Result<broker::FollowAnswer>)>;

void follow_stream(Env& env, metadata::QueueUid stream, const broker::FollowRequest& request,
                   FollowReply reply);

/// The stream of this cluster with that name, or null.
const metadata::QueueDef* find_stream(const metadata::Catalogue& catalogue, const ObjectName& name);

/// The request that makes a stream follow.
broker::FollowRequest begin_request(const Record& record);
/// Makes all streams of the estate follow, so that no client takes an offset of their history.
void begin_following(Env& env, const Estate& estate, const Record& record, Done done);

}  // namespace warren::migration
