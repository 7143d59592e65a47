#pragma once
// The part of a publish that goes to one queue of a peer, and how long that queue lives. Pure.

#include <cstdint>
#include <vector>

#include "node/queues/pipe/host.h"

namespace warren::broker::pipe {

/// How long a queue lives.
enum class Lifespan : std::uint8_t {
  durable,       ///< it outlives its node's process
  transient,     ///< it ends with its node's process
  subscription,  ///< it also ends with its connection or its last consumer
  node_local,    ///< a subscription that is not in the log of the metadata
};

Lifespan lifespan_of(const metadata::QueueDef& def);
constexpr bool is_subscription(Lifespan lifespan) { return lifespan >= Lifespan::subscription; }

/// The records of a block that go to one queue.
struct PublishPart {
  metadata::QueueUid uid;
  bool all;                        ///< every record of the block
  std::vector<RecordRef> records;  ///< numbers in the batch, offsets in the block; when not all
  bool done;
  Lifespan lifespan;
  bool has_waited{false};  ///< the batch's watcher knows that it waits for the peer
};

}  // namespace warren::broker::pipe
