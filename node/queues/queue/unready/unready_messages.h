#pragma once
// Moves the messages of a queue between their states. Owned by the queue's Dispatcher.

#include <cstdint>
#include <functional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "node/queues/queue/unready/message_places.h"

namespace warren::broker {

/// Invariant: every move is legal according to is_legal_move().
class UnreadyMessages : public MessagePlaces {
 public:
  UnreadyMessages(QueueState& state, Departures& departures, Consumers& consumers)
      : MessagePlaces(state, departures, consumers), consumers_(consumers) {}

  // ---- moves
  /// Checks a move against the table, and tells the message groups of it.
  void note_move(const Held& message, MessageState from, MessageState to, HolderId owner = 0) {
    WARREN_ASSERT(is_legal_move(from, to));
    if (from == MessageState::held || from == MessageState::returning) unacked_.let_go(message);
    if (to == MessageState::held || to == MessageState::returning) unacked_.hold(message);
    if (state_.groups) [[unlikely]]
      tell_groups(message, to, owner);
  }
  /// A consumer gets a message that has been taken out of the ready ones.
  void deliver(Holder& holder, const Held& message) {
    holder.hold(message, state_.now_steady);
    note_move(message, MessageState::ready, MessageState::held, holder.id);
  }
  /// Any other way in which a holder gets a message. The caller has taken it out of its place.
  void hold(HolderId id, const Held& message, MessageState from);
  /// Takes a withheld or retrying message out of its place.
  void take(const Whereabouts& found);
  void acknowledge(Holder& holder, std::span<const Position> positions);
  /// Requires: `how` is not Settle::ack.
  void give_back(Holder& holder, std::span<const Position> positions, Settle how,
                 std::string_view headers);
  /// Removes the holder, and returns all its messages.
  void release(HolderId id, Settle how);
  /// `until` is a wall time.
  void retry(const Held& message, Millis until, MessageState from);
  void withhold(Range range) { withheld_.positions.insert(range.first, range.end); }
  /// Empties the place of the withheld messages. The caller gives them their next places.
  IntervalSet take_withheld();
  /// Removes the ready and the retrying messages. `withheld` has the sums of those that stay for
  /// absent nodes. Their memory is released in later turns.
  std::uint64_t purge(const Origin& id, const Tally& withheld);
  /// Notes that the messages from `first` on, whose bodies have these sizes, have been logged.
  void set_logged(Position first, std::span<const std::uint32_t> body_sizes);

  // ---- settlements that wait for a turn
  bool is_settling() const { return !returns_.empty(); }
  void finish_settlements() { returns_.finish(); }
  /// `then` is called by the first notify_settled() at which no settlement waits.
  void when_settled(std::function<void()> then) { returns_.when_empty(std::move(then)); }
  void notify_settled() { returns_.notify(); }

  // ---- turns
  /// Goes on with the purges and settlements of earlier turns. Returns true if some are left.
  bool carry_on();
  /// Makes the due retries ready, and sends the dead letters that wait.
  void wake_due();
  /// The steady time at which wake_due() has work, or kNeverDue.
  Millis next_due() const;

 private:
  void tell_groups(const Held& message, MessageState to, HolderId owner);
  std::vector<Range> staying_ranges() const;

  Consumers& consumers_;
};

}  // namespace warren::broker
