#pragma once
// Decides whether wills and expiries must wait, because their clients may be waiting for the
// cluster. Pure. Owner: Sessions.

#include <cstdint>
#include <map>

#include "base/clock.h"
#include "node/protocols/mqtt/state/entries.h"

namespace warren::broker::mqtt_state {

/// No node knows the clients that still wait in a listen queue, a TLS handshake or a login. So all
/// sessions are held while there is a sign of such clients: the clients of a lost node keep
/// arriving, a node reports that connections wait, or this node's own ticks are late.
class ReturningClients {
 public:
  /// No will and no expiry is held longer than this beyond its time.
  static constexpr Millis kLongestHoldMs = 300'000;

  explicit ReturningClients(Broker& broker) : broker_(broker) {}

  /// Notes that a client has asked some node for this session, which may be null.
  void note_arrival(const Entry* session);
  /// Notes that a connection has been waiting for its session on some node.
  void note_waiting();
  /// Call with each tick of the broker, before the Sweeper.
  void tick();

  /// Whether all sessions that have been due for `overdue_ms` must wait.
  bool holds_all(Millis overdue_ms) const;
  /// Whether this session, which is due, must wait.
  bool holds(const Entry& session) const;

 private:
  bool has_lost_its_node(const Entry& session) const;
  void hold_for(Millis ms);

  Broker& broker_;
  Millis held_until_{0};
  Millis ticked_at_{0};
  /// When the client of a session that is nearly due has arrived, by the entry's revision.
  std::map<std::uint64_t, Millis> arrived_at_;
};

}  // namespace warren::broker::mqtt_state
