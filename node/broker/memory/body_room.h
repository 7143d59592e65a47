#pragma once
// Divides the memory for incomplete messages among the connections of a node. Pure.

#include <cstddef>
#include <cstdint>
#include <optional>

#include "node/broker/client.h"
#include "node/broker/memory/memory_line.h"

namespace warren::broker {

/// The incomplete input of a connection.
struct PartialBody {
  std::uint64_t received{0};
  /// If the size is not known, this is the most that the protocol allows.
  std::uint64_t missing{0};
  bool is_size_known{true};
  /// No alarm holds back input that is not a message.
  bool is_message{true};
  /// It passes the line while any part of the share is free.
  bool is_urgent{false};
};

/// A body above a small allowance is received only with a promise of all its memory, so that it can
/// be completed. Invariant: while no promise is open, some begun body gets one. Owner: ClientRooms.
class BodyRoom {
 public:
  /// A client that sends nothing for this long is closed if its memory is needed.
  static constexpr Millis kStallMs = 20'000;

  explicit BodyRoom(Broker& broker);

  /// Whether the client may send more. If not, Client::gate_changed or Client::close follows.
  bool admits(Client& client, const PartialBody& body);
  /// Records the bytes that have arrived.
  void note_received(Client& client, std::uint64_t received);
  /// The client has no incomplete message any more.
  void end(Client& client);
  /// The connection has ended.
  void forget(Client& client);
  bool is_waiting(const Client& client) const { return line_.contains(client.id()); }

  /// Gives the free room to waiting clients.
  void grant();
  /// Call periodically. While others wait, or if `ends_shortage` is set, silent clients lose their
  /// promises or their connections.
  void review(bool ends_shortage);

 private:
  std::uint64_t allowance() const;
  bool is_over_limit(const ClientMemory::Body& body) const;
  std::optional<MemoryLine::Waiter> next_waiter() const;
  void promise(Client& client, std::uint64_t bytes);
  void charge_received(ClientMemory::Body& body);
  void withdraw_promise(Client& client);
  bool should_withdraw(const ClientMemory::Body& body, Millis now) const;

  Broker& broker_;
  MemoryAccount& account_;
  MemoryLine line_{account_};
  std::size_t promises_{0};
};

}  // namespace warren::broker
