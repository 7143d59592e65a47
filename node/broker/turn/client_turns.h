#pragma once
// The clients that wait in the node's WorkLine: for a flush, for their end, or for news of an
// alarm. Pure. Owner: ClientTable.

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>

#include "base/turn/sliced_walk.h"
#include "base/turn/work_line.h"
#include "node/broker/client.h"

namespace warren::broker {

/// Invariant: a client waits for at most one flush and one end.
class ClientTurns {
 public:
  using Clients = std::map<std::uint64_t, Client*>;
  ClientTurns(WorkLine& work, const Clients& clients);

  /// Requires: the client is not touched.
  void flush_soon(Client& client);
  void announce_alarm() { alarm_walk_.start(); }

  /// Calls `end` at once if the budget has room, and otherwise in a later turn, unless the client
  /// has been destroyed. Meanwhile Client::is_leaving is set.
  void end_soon(Client& client, std::function<void()> end);
  /// The same for Client::close.
  void close_soon(Client& client, CloseReason reason, const std::string& text);
  /// A driver must call this before it offers input to a client that is leaving.
  void end_now(const Client& client) { end(client.id()); }
  /// A driver calls this for each new connection, so that clients cannot come faster than they go.
  void end_next();

 private:
  bool flush_first(std::deque<std::uint64_t>& waiting);
  void end(std::uint64_t id);
  bool end_some();

  WorkLine& work_;
  const Clients& clients_;
  std::deque<std::uint64_t> answers_, flushes_;
  std::map<std::uint64_t, std::function<void()>> ends_;  // the oldest client goes first
  bool has_end_task_{false};
  SlicedWalk<Clients> alarm_walk_;
};

}  // namespace warren::broker
