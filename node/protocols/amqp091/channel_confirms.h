#pragma once
// Publisher confirms. Tracks the batches of a channel that wait for their queues, and sends the
// acks and nacks.

#include <cstdint>
#include <deque>
#include <vector>

#include "node/protocols/amqp091/channel_calls.h"

namespace warren::broker {

/// Owner: its channel. Invariant: outstanding_ holds the batches whose confirms are not sent, in
/// order of their sequence numbers, and some that were confirmed out of order (count 0, no block).
class ChannelConfirms {
 public:
  explicit ChannelConfirms(ChannelCalls& channel) : channel_(channel) {}

  void select() { on_ = true; }
  bool on() const { return on_; }

  /// Registers a batch that is being sent to its queues. settled() follows.
  void await(const PublishBatchRef& batch) { outstanding_.push_back(batch); }
  void settled(PublishBatch& batch);
  /// Sends what is due.
  void flush();
  /// The client has gone, so no more confirms are sent.
  void abandon();

  std::size_t batches() const { return outstanding_.size(); }
  std::size_t messages() const;

 private:
  void count_confirmed(const PublishBatch& batch);
  void tell_out_of_turn();

  ChannelCalls& channel_;
  std::deque<PublishBatchRef> outstanding_;
  std::vector<PublishBatchRef> settled_;  // since the last flush()
  std::size_t told_inside_{0};            // batches in outstanding_ confirmed out of order
  bool on_{false};
};

}  // namespace warren::broker
