#pragma once
// The table of what follows from a member's silence, and of the wait that precedes each reaction.
// Suspicion may only cause what can be undone. Everything else needs proof or a long wait.
// README.md lists all actions, including those that need no wait.

#include <algorithm>

#include "base/clock.h"

namespace warren::membership {

enum class Reaction {
  give_up_sessions,    ///< requests to the member fail instead of waiting for it
  release_deliveries,  ///< the messages that its consumers hold go to other consumers
  publish_wills,       ///< its MQTT clients count as lost
  cancel_consumers,    ///< its consumers, and the consumers of its queues, are cancelled
  delete_queues,       ///< its exclusive and transient queues are deleted
};

struct Silence {
  Millis duration_ms;
  bool process_ended;  ///< proven, so the member has no clients left
};

struct SilenceLimits {
  Millis suspect_max_ms;     ///< silence after which a node counts as down
  Millis consumer_grace_ms;  ///< silence after which its consumers lose their messages
  Millis net_ticktime_ms;    ///< silence after which its clients count as gone, too
};

constexpr Millis wait_before(Reaction reaction, const SilenceLimits& limits) {
  switch (reaction) {
    case Reaction::give_up_sessions: return limits.suspect_max_ms;
    case Reaction::release_deliveries: return limits.consumer_grace_ms;
    case Reaction::publish_wills: return std::max(limits.suspect_max_ms, limits.consumer_grace_ms);
    case Reaction::cancel_consumers:
    case Reaction::delete_queues: break;
  }
  return std::max(limits.suspect_max_ms, limits.net_ticktime_ms);
}

constexpr bool is_due(Reaction reaction, Silence silence, const SilenceLimits& limits) {
  return silence.process_ended || silence.duration_ms >= wait_before(reaction, limits);
}

}  // namespace warren::membership
