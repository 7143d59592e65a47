#pragma once
// Publisher confirms. Tracks the batches of a channel that wait for their queues, and sends the
// acks and nacks.

#include <cstddef>

#include "node/clients/confirms.h"
#include "node/protocols/amqp091/channel_calls.h"

namespace warren::broker {

/// Owner: its channel.
class ChannelConfirms {
 public:
  explicit ChannelConfirms(ChannelCalls& channel) : channel_(channel), confirms_(channel) {}

  void select() { on_ = true; }
  bool on() const { return on_; }

  /// Registers a batch that is being sent to its queues. settled() follows.
  void await(const PublishBatchRef& batch) { confirms_.await(batch); }
  void settled(PublishBatch& batch);
  /// Sends what is due.
  void flush();
  /// The client has gone, so no more confirms are sent.
  void abandon() { confirms_.abandon(); }

  std::size_t batches() const { return confirms_.batches(); }
  std::size_t messages() const { return confirms_.messages(); }

 private:
  ChannelCalls& channel_;
  Confirms confirms_;
  bool on_{false};
};

}  // namespace warren::broker
