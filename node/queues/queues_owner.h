#pragma once
// The interface through which a node's queues reach the broker.

#include <cstdint>
#include <memory>
#include <span>
#include <vector>

#include "base/block.h"
#include "base/clock.h"
#include "cluster/metadata/site.h"
#include "cluster/metadata/types.h"
#include "node/message/message.h"
#include "node/queues/queue/queue_api.h"
#include "node/queues/queue/queue_settings.h"

namespace warren::broker {

/// A message on its way out of a queue.
struct Departure {
  BlockRef block;  ///< with one record, whose large body is not written yet (see RecordChanges)
  std::vector<std::shared_ptr<QueueEndpoint>> targets;
  std::vector<metadata::QueueUid> held{};  ///< the targets that it must wait for, ascending
};

/// Owner: the broker's thread.
class QueuesOwner {
 public:
  virtual ~QueuesOwner() = default;
  /// Schedules a turn, which starts with Queues::begin_pumps().
  virtual void want_turn() = 0;
  /// The queue's current definition; null if it has been deleted.
  virtual const metadata::QueueDef* listed(metadata::QueueUid uid) const = 0;
  /// The endpoint that takes the place of a deleted queue for the messages that are owed to it;
  /// mostly null.
  virtual std::shared_ptr<QueueEndpoint> find_vacancy(metadata::QueueUid uid) = 0;
  virtual metadata::SiteRole site_role() const = 0;
  virtual QueueSettings settings_for(const metadata::QueueDef& def) const = 0;
  /// As QueueHost::update_settings.
  virtual void apply_changed_settings(metadata::QueueUid uid) = 0;
  /// Routes a dead letter or a due delayed message. With `tell`, any obstacle is logged. A dead
  /// letter also goes to the `awaited` queues, whatever the bindings say by now.
  virtual Departure depart(QueueEndpoint& queue, const Delivery& message, DeathReason reason,
                           bool tell, std::span<const metadata::QueueUid> awaited = {}) = 0;
  /// As QueueHost::due_ms, key_of and digest_of.
  virtual Millis due_ms(const QueueEndpoint& queue, const MessageView& message) const = 0;
  virtual MessageKey key_of(const QueueEndpoint& queue, const MessageView& message) const = 0;
  virtual PublishDigest digest_of(const MessageView& message, PublisherTraits traits) const = 0;
  /// As QueueHost::holds_queues.
  virtual bool holds_queues() const = 0;
  virtual bool has_other_members() const = 0;
  virtual bool has_lasting_transfers() const = 0;
  /// As QueueHost::has_fair_delivery_limit and note_given_up.
  virtual bool has_fair_delivery_limit() const = 0;
  virtual void note_given_up(const metadata::QueueDef& def) = 0;
  /// As QueueHost::keeps_held_letters.
  virtual bool keeps_held_letters(metadata::QueueUid uid) const = 0;
  /// `source` has sent a held queue a dead letter that it could not keep.
  virtual void fed_held_queue(metadata::QueueUid source, metadata::QueueUid target) = 0;
  /// The queue may have changed its size, or this node has begun or ceased to serve it.
  virtual void size_changed(metadata::QueueUid) = 0;
  /// As TransferHost::may_owe.
  virtual void may_owe(metadata::QueueUid uid) = 0;
  /// Whether the deletion of the queue was about to be proposed, and this node cannot know the
  /// outcome.
  virtual bool may_have_missed_deletion(const metadata::QueueDef& def) const = 0;
  /// Whether a deletion has counted the queue lately, and may still be committed.
  virtual bool is_counted_by_deletion(metadata::QueueUid uid) const = 0;
  /// Nobody needs the queue any more: it may be deleted.
  virtual void unused(metadata::QueueUid uid) = 0;
  /// Whether the deletion of the queue waits for its dead letters.
  virtual bool awaits_letters_of(metadata::QueueUid uid) const = 0;
  /// Another member leads the queue from now on, and decides whether it is unused.
  virtual void left(metadata::QueueUid uid) = 0;
  virtual std::vector<std::uint64_t> member_ids() const = 0;
  /// Member `to` serves the queue from `term` on. Only that member knows the cause.
  virtual void leader_changed(const metadata::QueueDef& def, const FormerLeader& former,
                              std::uint64_t to, std::uint64_t term) = 0;
  /// Some queue has become reachable or unreachable.
  virtual void reachable_changed() = 0;
};

}  // namespace warren::broker
