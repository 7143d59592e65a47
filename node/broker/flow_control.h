#pragma once
// Decides which publishers must pause, and tells them when they may go on. There are three reasons:
// the node has too much on its way to discs and other nodes, a queue that this client publishes to
// is slow, or the current turn has made enough copies of messages.

#include <cstdint>
#include <vector>

#include "node/broker/client.h"

namespace warren::broker {

class QueueEndpoint;

/// Owner: the broker.
class FlowControl {
 public:
  explicit FlowControl(Broker& broker) : broker_(broker) {}

  /// Whether the client may publish one more message. If not, Client::gate_changed follows.
  bool admits(Client& client) {
    if (closed_ || (is_held(client.flow) && still_waits(client.flow))) return false;
    if (copies_ < kCopiesPerTurn) return true;
    defer(client);
    return false;
  }
  /// Records that a message was routed to `queues` queues.
  void count_copies(FlowState& client, std::size_t queues) {
    copies_ += queues;
    client.published_in = turn_;
  }
  /// The client has published to a queue that is not led here. This client alone waits while the
  /// queue's node has too much unanswered, or the queue has no leader.
  void published_to(Client& client, const QueueEndpoint& queue);

  /// Compares what the node has in flight with its limit.
  void check();
  /// Lets the clients go on whose queues have caught up.
  void release_publishers();
  /// Lets some of the clients go on that waited for the next turn.
  void begin_turn();

 private:
  /// Tens of milliseconds of work. With a wide fan-out, a few packets produce millions of copies.
  static constexpr std::size_t kCopiesPerTurn = 32'768;

  static bool is_held(const FlowState& state) {
    return state.waits_for_member != 0 || state.waits_for_queue != 0;
  }
  bool still_waits(const FlowState& state) const;
  void defer(Client& client);

  Broker& broker_;
  bool closed_{false};  // for all publishers
  std::uint64_t turn_{1};
  std::size_t copies_{0};                 // in this turn
  std::vector<std::uint64_t> next_turn_;  // clients that wait for a turn
  std::vector<std::uint64_t> served_;     // likewise, but already served in this turn
  std::vector<std::uint64_t> held_;       // clients that wait for a queue or its node
};

}  // namespace warren::broker
