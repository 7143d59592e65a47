#pragma once
// Sends basic.get to a queue's leader, so that a change of leader loses no message on the way.

#include <functional>
#include <utility>

#include "node/queues/group/group_queue.h"
#include "node/queues/queue/delivery/transit_holder.h"

namespace warren::broker {

inline bool uses_transit_holders(const LeaderWay& way) {
  return way.remote && way.remote->def().type != metadata::QueueType::stream;
}

/// A leader on another node keeps the message of a get without acknowledgement until it has arrived
/// here.
inline void get_from(const LeaderWay& way, HolderId holder, bool no_ack,
                     std::function<void(const GetResult&)> done) {
  if (!no_ack || !uses_transit_holders(way)) return way.queue->get(holder, no_ack, std::move(done));
  const HolderId taker = transit_holder_of(holder);
  way.queue->get(taker, false,
                 [remote = way.remote, taker, done = std::move(done)](const GetResult& got) {
                   if (got.delivery)
                     remote->settle(taker, {&got.delivery->position, 1}, Settle::ack, {});
                   done(got);
                 });
}

/// Also ends the holder's get that is on its way.
inline void release_at(const LeaderWay& way, HolderId holder) {
  if (uses_transit_holders(way)) way.remote->release(transit_holder_of(holder));
  way.queue->release(holder);
}

}  // namespace warren::broker
