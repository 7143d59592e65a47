#pragma once
// The states of a queue's messages, and the legal moves between them. README.md describes both.

#include <cstdint>

#include "base/clock.h"
#include "node/queues/queue/interval_set.h"
#include "node/queues/queue/queue_api.h"

namespace warren::broker {

enum class MessageState : std::uint8_t {
  unplaced,    ///< only the log has it, because the queue is starting or being taken over
  ready,       ///< it is in the ReadyIndex
  held,        ///< a client has it, and has not settled it
  returning,   ///< its return or rejection waits for a turn
  retrying,    ///< it waits for the end of a retry delay
  withheld,    ///< a former leader may have delivered it to a node that has not reported
  dying,       ///< its dead letter has not arrived
  forwarding,  ///< it is a parcel, whose messages have not reached their targets
  purged,      ///< it has left, but its memory has not been released
  gone,
};

constexpr bool is_legal_move(MessageState from, MessageState to) {
  using enum MessageState;
  const auto is_one_of = [to](auto... states) { return ((to == states) || ...); };
  switch (from) {
    case unplaced: return is_one_of(ready, held, retrying, withheld, dying, forwarding);
    case ready: return is_one_of(held, retrying, dying, purged, gone);
    case held: return is_one_of(held, returning, gone);
    case returning: return is_one_of(ready, retrying, withheld, dying);
    case retrying: return is_one_of(ready, held, purged);
    case withheld: return is_one_of(ready, held, retrying, gone);
    case dying:
    case forwarding:
    case purged: return to == gone;
    case gone: break;
  }
  return false;
}

/// Consecutive messages that have the same state.
struct Whereabouts {
  Range range;
  MessageState state{};
  HolderId owner{0};  ///< of held messages
  Millis due{0};      ///< the wall time at which retrying messages become ready
};

}  // namespace warren::broker
