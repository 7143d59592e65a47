#pragma once
// Keeps the brakes that protect the way to the discs, and tells publishers when they may go on: the
// fair shares, the bytes in flight to discs and other nodes, slow queues, and the budget of a turn.
// The limits in bytes shrink as the node nears its memory watermark. PublishAdmission in
// node/clients combines these brakes with the others.

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <vector>

#include "base/bound.h"
#include "node/broker/client.h"

namespace warren::broker {

class FairAdmission;
class FanOuts;
class QueueEndpoint;

/// Owner: the broker.
class FlowControl {
 public:
  /// Tens of milliseconds of work. With a wide fan-out, a few packets produce millions of copies.
  static constexpr Bound<std::size_t> kCopiesPerTurn{"copies of a turn", 32'768, 8};
  /// About a millisecond of copying and checksums.
  static constexpr std::uint64_t kBytesPerTurn = 4 << 20;

  explicit FlowControl(Broker& broker);
  ~FlowControl();

  FairAdmission& fairness() const { return *fairness_; }
  FanOuts& fan_outs() const { return *fan_outs_; }

  // After each refusal of the next five methods, Client::gate_changed follows.
  /// Whether the node has room for more bytes on their way to discs and other nodes.
  bool is_open() const { return !closed_; }
  /// Whether the queues that the client has published to, and their nodes, keep up with it.
  bool queues_keep_up(const Client& client) const {
    return !is_held(client.flow) || !still_waits(client.flow);
  }
  bool is_within_share(Client& client) {
    return client.flow.admitted_in == turn_ || has_share(client);
  }
  /// Checks the rate limits of the client's user and virtual host.
  bool is_within_rate(const Client& client) { return !limits_rates_ || quotas_admit(client); }
  /// Whether the budget of the turn has room for a message, a part of one, or a costly command.
  bool admits_part(Client& client) {
    if (turn_has_room() && client.flow.fan_outs == 0) return true;
    defer(client);
    return false;
  }

  /// Whether any user or virtual host has a limit of its publish rate.
  bool limits_rates() const { return limits_rates_; }
  void set_limits_rates(bool any) { limits_rates_ = any; }
  /// Counts bytes that were read from a client, or that queues will have to copy or write.
  void count_bytes(std::uint64_t bytes) {
    bytes_ += bytes;
    unmeasured_ += bytes;
  }
  /// Counts the queues that one message went into.
  void count_copies(FlowState& client, std::size_t queues) {
    copies_ += queues;
    client.published_in = turn_;
  }
  /// The client has published to a queue that is not led here. This client alone waits while the
  /// queue's node has too much unanswered, or the queue has no leader.
  void published_to(Client& client, const QueueEndpoint& queue);

  // For publishers that cannot be paused through a socket: transaction commits and HTTP requests.
  bool turn_has_room() const { return copies_ < turn_copies_ && bytes_ < turn_bytes_; }
  bool has_room() const;
  /// Calls `go_on` between two turns, in order, when has_room() holds.
  void when_room(std::function<void()> go_on);
  std::size_t waiting_for_room() const { return waiting_.size(); }

  /// Call after the node has measured its memory. `bytes` is how much more it may use.
  void set_memory_room(std::uint64_t bytes);
  /// Whether publishers may have used up the free memory since it was last measured.
  bool memory_may_be_short() const { return unmeasured_ > memory_share_; }
  /// The part of the free memory that publishers may have in flight.
  std::uint64_t memory_share() const { return memory_share_; }
  /// The bytes that large bodies may still add to the memory of this node and of every other.
  std::uint64_t large_body_limit() const;

  /// Compares what the node has in flight with its limit.
  void check();
  /// Lets the clients go on whose queues have caught up.
  void release_publishers();
  /// Lets some of the clients go on that waited for the next turn.
  void begin_turn();

 private:
  static bool is_held(const FlowState& state) {
    return state.waits_for_member != 0 || state.waits_for_queue != 0;
  }
  bool still_waits(const FlowState& state) const;
  bool quotas_admit(const Client& client);
  bool has_share(Client& client);
  void set_turn_budget();
  void defer(Client& client);

  Broker& broker_;
  bool limits_rates_{false};
  bool closed_{false};  // for all publishers
  std::uint64_t turn_{1};
  std::uint64_t memory_room_{std::uint64_t{1} << 60};  // below the watermark, as last measured
  std::uint64_t memory_share_{~std::uint64_t{0}};  // bytes of the free memory that may be in flight
  std::uint64_t unmeasured_{0};                    // bytes counted since the memory was measured
  std::uint64_t turn_bytes_{kBytesPerTurn};
  std::size_t turn_copies_{kCopiesPerTurn};
  std::uint64_t bytes_{0};  // in this turn
  std::deque<std::function<void()>> waiting_;
  std::size_t copies_{0};                 // in this turn
  std::vector<std::uint64_t> next_turn_;  // clients that wait for a turn
  std::vector<std::uint64_t> served_;     // likewise, but already served in this turn
  std::vector<std::uint64_t> held_;       // clients that wait for a queue or its node
  const std::unique_ptr<FairAdmission> fairness_;
  const std::unique_ptr<FanOuts> fan_outs_;  // its batches are charged to fairness_
  unsigned turns_behind_{0};                 // since the budget was renewed
};

}  // namespace warren::broker
