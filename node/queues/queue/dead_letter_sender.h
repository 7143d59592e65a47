#pragma once
// Keeps a queue's dying messages until their dead letters are safe, and gives these to the Outbox
// in their order. Owned by UnreadyMessages.

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "base/bound.h"
#include "node/queues/queue/dead_letter_backlog.h"
#include "node/queues/queue/once/outbox.h"
#include "node/queues/queue/queue_state.h"
#include "node/queues/queue/unready/message_state.h"

namespace warren::broker {

/// A message is dying while its dead letter has not been sent, or has not arrived.
/// Invariant: each dying message is either in the backlog or in `dying`. In the second case it is
/// under way, paused in the outbox, or in `unsent`. A due message is only kept here, and
/// DelaySchedule sends it.
class DeadLetterSender {
 public:
  static constexpr MessageState kState = MessageState::dying;

  explicit DeadLetterSender(QueueState& state) : state_(state) {}

  /// Drops or dead-letters a message that the caller has taken out of its place.
  void bury(const Held& held, DeathReason reason, MessageState from);
  /// Keeps such a message as dying, and sends nothing in this call.
  void keep(const Held& held, DeathReason reason, MessageState from);
  /// False while too many dead letters are under way to begin another one.
  bool has_room() const {
    return !state_.settings->dead_letter_exchange || at_least_once() ||
           (under_way() + unsent() < kMostUnderWay && state_.host.takes_dead_letters(state_.queue));
  }
  bool at_least_once() const { return state_.settings->dead_letter_at_least_once; }
  /// As QueueHost::awaits_metadata.
  bool awaits_metadata() const;
  /// Whether dead letters may be waiting for the disc, for the metadata or for a turn.
  bool is_held_up() const {
    return (state_.waits || state_.had_its_turn) && state_.settings->dead_letter_exchange;
  }
  /// Sends the dead letters that wait. Requires: count() != 0.
  void pump();
  /// Has the host publish the dead letters that it has collected.
  void flush() {
    if (!state_.has_unflushed_letters) [[likely]]
      return;
    state_.has_unflushed_letters = false;
    state_.host.flush_dead_letters();
  }
  /// The outbox has ended the attempt of a dead letter, or a due message has arrived.
  void on_answer(Position p, bool accepted);
  /// Ends the waits of refused dead letters, which may have another route by now.
  void retry_now();
  /// Returns true while a planned change of leader should wait for dead letters that it would
  /// repeat. No further ones are sent meanwhile.
  bool delays_hand_over();
  /// The steady time of the next retry, or kNeverDue.
  Millis next_retry() const;

  // ---- publishes that reject-publish-dlx has refused
  /// Makes dead letters of the records at once. Returns false if they have to be logged first.
  bool bury_refused(PublishBatch& batch, std::span<const RecordRef> records);
  /// Decides the deaths of such records, which get the positions from `first` on.
  codec::ReturnedMessages mark_refused(const PublishBatch& batch,
                                       std::span<const RecordRef> records, Position first);
  /// The messages have been logged with these marks.
  void keep_refused(const codec::ReturnedMessages& marks);
  /// The dying messages, without those that have died because the queue was full.
  Tally without_excess() const;

  // ---- the dying messages
  std::uint64_t count() const {
    if (!letters_) return 0;
    return letters_->dying.size() + (letters_->backlog ? letters_->backlog->all().count : 0);
  }
  std::uint64_t bytes() const {
    if (!letters_) return 0;
    return letters_->bytes + (letters_->backlog ? letters_->backlog->all().bytes : 0);
  }
  /// The number of dead letters that the host has not answered yet.
  std::size_t under_way() const {
    return letters_ ? state_.outbox().under_way(TransferKind::letter) : 0;
  }
  /// A range that begins at the first dead letter whose route the next leader would not know, and
  /// holds all such letters. Nothing if there is none.
  std::optional<Range> pending_span() const;
  /// Does not look into the backlog.
  bool lists(Position p) const { return letters_ && letters_->dying.contains(p); }
  template <class F>
  void each_in(Range range, const F& f) const {
    if (!letters_) return;
    const auto& dying = letters_->dying;
    for (auto at = dying.lower_bound(range.first); at != dying.end() && at->first < range.end;) {
      Range piece{at->first, at->first};
      for (; at != dying.end() && at->first == piece.end && piece.end < range.end; ++at)
        ++piece.end;
      f({piece, kState});
    }
    if (letters_->backlog)
      letters_->backlog->each(range.first, range.end, [&f](const Range& r) { f({r, kState}); });
  }
  void add_to(Tally& logged, Tally& persistent) const;
  /// Notes that the messages from `first` on, whose bodies have these sizes, have been logged.
  void set_logged(Position first, std::span<const std::uint32_t> body_sizes);
  /// Frees the memory if no message is dying.
  void shrink();
  void dispose(Remains& remains);
  std::size_t memory_bytes() const;
  void check_invariants() const;

 private:
  /// This many letters may be under way with at-least-once.
  static constexpr Bound<std::uint32_t> kKeptWindow{"kept letters", 32, 1};
  /// The same with the default strategy.
  static constexpr Bound<std::size_t> kMostUnderWay{"letters under way", 16'384, 4};
  /// Further dying messages go into the backlog.
  static constexpr Bound<std::size_t> kDyingListed{"listed letters", 1024, 2};

  struct Dying {
    Held held;
    DeathReason reason;
    std::uint8_t failed_times{0};  ///< saturates
    bool sent_once{false};         ///< it is counted as a dead letter of the default strategy
    std::uint64_t rank{0};         ///< the order of the deaths with the default strategy; else 0
  };
  struct Letters {
    std::map<Position, Dying> dying;
    std::uint64_t bytes{0};                               ///< of `dying`
    std::set<std::pair<std::uint64_t, Position>> unsent;  ///< by rank
    std::uint64_t last_rank{0};
    std::unique_ptr<DeadLetterBacklog> backlog;  ///< null: none
    Tally excess;            ///< of the messages that add_unsent() has taken with the reason maxlen
    Millis paused_until{0};  ///< steady; see delays_hand_over()
  };

  Letters& letters() {
    if (!letters_) letters_ = std::make_unique<Letters>();
    return *letters_;
  }
  std::size_t unsent() const { return letters_ ? letters_->unsent.size() : 0; }
  bool is_paused() const;
  void count_death(DeathReason reason);
  void take_out(const Dying& dying);
  std::optional<Outgoing> open_to_send(const Held& held, DeathReason reason);
  void send(Dying dying, const Outgoing& letter);
  void add_unsent(const Held& held, DeathReason reason);
  void list_unsent(Dying dying);
  void list_again(Position p) { letters_->unsent.emplace(letters_->dying.at(p).rank, p); }
  void add_dying(const Dying& dying);
  Dying forget_dying(std::map<Position, Dying>::iterator it);
  void refill_from_backlog();
  void send_unsent();

  QueueState& state_;
  std::unique_ptr<Letters> letters_;  ///< null: the queue has had no dead letter lately
};

}  // namespace warren::broker
