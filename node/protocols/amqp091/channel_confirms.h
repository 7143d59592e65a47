#pragma once
// Publisher confirms: which batches of a channel wait for their queues, and what the client hears.

#include <cstdint>
#include <deque>
#include <vector>

#include "node/protocols/amqp091/channel_calls.h"

namespace warren::broker {

/// Owner: its channel. Invariant: outstanding_ holds the batches whose confirms are not sent, in
/// order of their sequence numbers, among them some that were told out of turn (count 0, no block).
class ChannelConfirms {
 public:
  explicit ChannelConfirms(ChannelCalls& channel) : channel_(channel) {}

  void select() { on_ = true; }
  bool on() const { return on_; }
  /// The number of the next message; 0 when the client wants no confirms.
  std::uint64_t next() const { return on_ ? next_seq_ : 0; }
  void count_message() { next_seq_ += on_ ? 1 : 0; }

  /// The batch goes to its queues, and settled() follows.
  void await(const PublishBatchRef& batch) { outstanding_.push_back(batch); }
  void settled(PublishBatch& batch);
  /// Sends what is due.
  void flush();
  /// The client is gone: nobody is to be told.
  void abandon();

  std::size_t batches() const { return outstanding_.size(); }
  std::size_t messages() const;

 private:
  void count_confirmed(const PublishBatch& batch);
  void tell_out_of_turn();

  ChannelCalls& channel_;
  std::deque<PublishBatchRef> outstanding_;
  std::vector<PublishBatchRef> settled_;  // since the last flush()
  std::size_t told_inside_{0};            // batches in outstanding_ that were told out of turn
  bool on_{false};
  std::uint64_t next_seq_{1};
};

}  // namespace warren::broker
