#pragma once
// Divides the memory for unsent deliveries among the connections of a node. Pure.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <utility>

#include "base/block.h"
#include "node/broker/client.h"
#include "node/broker/memory/memory_line.h"
#include "node/broker/memory/open_gets.h"

namespace warren::broker {

/// While the account is short, a connection's output holds only a small allowance, and a larger
/// message needs a grant from the line. Owner: ClientRooms.
class DeliveryRoom {
 public:
  /// A client that reads nothing for this long is closed if its memory is needed.
  static constexpr Millis kStallMs = 30'000;

  explicit DeliveryRoom(Broker& broker);

  /// The bytes that each connection may hold without a grant. A consumer of another node's queue
  /// has a buffer of its own in the pipe, which may hold as much.
  std::size_t allowance() const;
  /// Whether the client may be given a message of this size. `block` holds the message, or is null.
  /// If the result is false, Client::resume_deliveries follows.
  bool admits(Client& client, std::size_t bytes, const Block* block);
  void forget(std::uint64_t client) { line_.remove(client); }
  /// Whether the account was short lately. This changes only between turns.
  bool is_restricted() const { return is_restricted_; }
  bool is_short() const { return account_.is_short() || has_waiters(); }
  bool has_waiters() const { return !line_.empty(); }

  /// Gives the free room to waiting clients.
  void grant();
  /// Returns true if is_restricted() has changed.
  bool end_turn();
  /// Call periodically. Closes stalled clients while others wait, or if `ends_shortage` is set.
  void review(bool ends_shortage);

  OpenGets& gets() { return gets_; }

 private:
  /// Returns true if the client has stalled.
  static bool review_client(Client& client, Millis now, bool is_first_review);

  Broker& broker_;
  MemoryAccount& account_;
  MemoryLine line_{account_};
  std::deque<std::pair<std::uint64_t, Millis>> grants_;  // clients, and when their grants expire
  OpenGets gets_{account_};
  std::size_t remote_consumers_{0};  // as of the last turn
  bool is_restricted_{false};
  Millis short_ms_{0}, reviewed_ms_{0};
};

}  // namespace warren::broker
