#pragma once
// What the queues of a node need of the broker around them.

#include <cstdint>
#include <memory>
#include <vector>

#include "base/block.h"
#include "base/clock.h"
#include "cluster/metadata/types.h"
#include "node/message/message.h"
#include "node/queues/queue/queue_api.h"
#include "node/queues/queue/queue_settings.h"

namespace warren::broker {

/// A message on its way out of a queue.
struct Departure {
  BlockRef block;  ///< with one record
  std::vector<std::shared_ptr<QueueEndpoint>> targets;
};

/// Owner: the broker's thread.
class QueuesOwner {
 public:
  virtual ~QueuesOwner() = default;
  /// Calls Queues::begin_pumps() and what follows it soon.
  virtual void want_turn() = 0;
  virtual QueueSettings settings_for(const metadata::QueueDef& def) const = 0;
  /// Where a dead letter goes, or a delayed message that is due. `tell`: log what stands in its
  /// way.
  virtual Departure depart(QueueEndpoint& queue, const Delivery& message, DeathReason reason,
                           bool tell) = 0;
  /// As QueueHost::due_ms and key_of.
  virtual Millis due_ms(const QueueEndpoint& queue, const MessageView& message) const = 0;
  virtual MessageKey key_of(const QueueEndpoint& queue, const MessageView& message) const = 0;
  /// Nobody needs the queue any more: it may be deleted.
  virtual void unused(metadata::QueueUid uid) = 0;
  /// Another member leads it from now on, and judges that.
  virtual void left(metadata::QueueUid uid) = 0;
  /// Nothing was heard of that member for too long, though its streams may stand.
  virtual bool suspects(std::uint64_t member) const = 0;
  /// The queue is served by `to` since `term`, `pause` after this node lost `from`.
  virtual void leader_changed(const metadata::QueueDef& def, std::uint64_t from, std::uint64_t to,
                              std::uint64_t term, Millis pause) = 0;
  /// Some queue has become reachable, or is not any more.
  virtual void reachable_changed() = 0;
};

}  // namespace warren::broker
