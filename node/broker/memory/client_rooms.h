#pragma once
// The parts of the memory budget for which clients wait, and their place in the broker's turn.

#include <cstddef>
#include <cstdint>
#include <memory>

#include "node/broker/memory/body_room.h"
#include "node/broker/memory/delivery_room.h"
#include "node/broker/memory/waiting_requests.h"

namespace warren::broker {

/// Owner: the broker's ClientTable.
class ClientRooms {
 public:
  explicit ClientRooms(Broker& broker)
      : broker_(broker), bodies_(broker), deliveries_(broker), requests_(broker) {}

  BodyRoom& bodies() { return bodies_; }
  DeliveryRoom& deliveries() { return deliveries_; }
  WaitingRequests& requests() { return requests_; }
  /// The most that the node reads from a connection at once. A client that must wait keeps that
  /// much in memory, so the size shrinks as the connections grow in number.
  std::size_t read_limit() const;
  /// Admits a session that keeps this much memory after its peer has left, until the result is
  /// destroyed. The result is null if such sessions have used up their sockets or their memory.
  [[nodiscard]] std::shared_ptr<const void> take_place_of_departed(std::uint64_t bytes);

  /// Lets waiting clients go on. Call it before the queues deliver.
  void grant();
  void tick();
  /// I/O threads free memory without waking the loop, so waiting consumers need a timer. 0 = none.
  Millis next_timer() const;
  /// The memory that all clients hold together.
  std::uint64_t held_bytes() const;
  /// Whether the node is above its watermark, and would be below it without that memory.
  bool causes_shortage() const;

 private:
  Broker& broker_;
  BodyRoom bodies_;
  DeliveryRoom deliveries_;
  WaitingRequests requests_;
  std::uint64_t departed_{0}, departed_bytes_{0};
};

}  // namespace warren::broker
