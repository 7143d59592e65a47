#pragma once
// Decides which messages leave a queue without being consumed: those that have expired, and those
// beyond a length limit. Owned by the queue's Dispatcher.

#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <utility>
#include <vector>

#include "base/lazy_container.h"
#include "node/queues/queue/accounting/restored_messages.h"
#include "node/queues/queue/consumers.h"
#include "node/queues/queue/dead_letter_sender.h"
#include "node/queues/queue/queue_state.h"

namespace warren::broker {

/// Whether the queue refuses a body of this size even while it is empty.
bool never_fits(const QueueSettings& settings, std::uint64_t body_bytes);

class Departures {
 public:
  /// `waits`: for a body, or for room for dead letters. `bound`: the turn's share is used up.
  enum class Step { done, waits, bound };

  Departures(QueueState& state, DeadLetterSender& dead_letters)
      : state_(state), dead_letters_(dead_letters) {}

  /// Lets the first message of `at` die. The cursor is on it.
  void bury_ready(const ReadyIndex::Head& at, const Run& run, const Cursor& cursor,
                  DeathReason reason);

  /// Messages have arrived while the queue is behind. As many may leave beyond the next slice, so
  /// that a fast publisher does not outrun the queue's limits.
  void note_arrivals(std::size_t count);

  /// Whether a pump might find messages that have expired or exceed the length limit.
  bool may_have_due_messages() const;

  // ---- time to live
  bool ttl_active() const {
    return state_.settings->message_ttl_ms.has_value() ||
           (state_.ledger.any_expiration() && !state_.settings->passive && !state_.settings->inert);
  }
  bool expired(const MessageView& m, Position p) const;
  Step expire_heads();
  /// Consumers have had their chance: the messages with a TTL of 0 that are here may expire.
  void end_grace() { fresh_from_ = state_.ledger.next(); }
  /// The time to live may have changed.
  void forget_expiries() { known_expiries_.clear(); }
  /// The steady time at which the next head expires, or kNeverDue.
  Millis next_expiry(Millis now) const;
  /// Whether ready messages may have expired, or exceed the length limit, and have not left yet.
  bool is_behind() const;

  // ---- length limits
  bool over_length(std::uint64_t extra_count, std::uint64_t extra_bytes) const;
  Step enforce_length();
  /// Returns the records that the limits admit, and rejects the others in the batch. `dying` gets
  /// those of them that must be logged to become dead letters.
  std::vector<RecordRef> admit(PublishBatch& batch, std::span<const RecordRef> records,
                               const Consumers& consumers, std::vector<RecordRef>& dying);
  /// Whether the limits admit all of so many messages.
  bool has_room_for(const Tally& messages, const Consumers& consumers) const;
  /// As admit(), for the messages of a restore, in a queue that drops its oldest messages. They may
  /// push out each other, but no live ones.
  std::vector<RecordRef> admit_restored(PublishBatch& batch, std::span<const RecordRef> records,
                                        RestoreMark mark);
  /// Whether these further messages would exceed a limit, if all deliveries were requeued.
  bool lacks_room_for_restored(std::uint64_t count, std::uint64_t bytes) const;
  /// The reference lasts until the next call, or the next pump.
  RestoredMessages& restored(RestoreMark mark);
  void pump_restored();
  /// Messages that come back together. A classic queue drops those beyond its limit at once.
  struct Returning {
    bool to_back{false};  ///< they go behind the ready messages
    bool limited{false};
    Tally awaited;  ///< would be delivered already if the log were faster
    std::vector<Held> messages;
  };
  Returning returning(const Consumers& consumers) const;
  void drop_beyond_length(Returning& together);

 private:
  bool may_depart();
  /// The wall time at which a message expires, or kNeverDue.
  Millis expiry(const MessageView& m) const;

  QueueState& state_;
  DeadLetterSender& dead_letters_;
  Position fresh_from_{1};  ///< lower positions arrived in earlier turns
  Millis head_expiry_{kNeverDue};
  /// By level, the last head and its expiry. The bodies of all heads need not fit in memory at
  /// once.
  LazyContainer<std::map<unsigned, std::pair<Position, Millis>>> known_expiries_;
  std::unique_ptr<RestoredMessages> restored_;  ///< null unless a restore fills the queue
};

}  // namespace warren::broker
