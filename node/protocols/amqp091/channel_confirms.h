#pragma once
// Publisher confirms. Tracks the batches of a channel that wait for their queues, and sends the
// acks and nacks.

#include <cstddef>
#include <memory>

#include "node/clients/confirms.h"
#include "node/protocols/amqp091/channel_calls.h"
#include "node/protocols/amqp091/refused_copies.h"

namespace warren::broker {

/// Owner: its channel.
class ChannelConfirms {
 public:
  explicit ChannelConfirms(ChannelCalls& channel) : channel_(channel), confirms_(channel) {}

  void select() { on_ = true; }
  bool on() const { return on_; }

  /// Registers a batch that is being sent to its queues. settled() follows.
  void await(const PublishBatchRef& batch) {
    if (copies_) [[unlikely]]
      copies_->number(*batch);
    confirms_.await(batch);
  }
  void settled(PublishBatch& batch);
  /// Sends what is due.
  void flush();
  /// The client has gone, so no more confirms are sent.
  void abandon() {
    confirms_.abandon();
    copies_.reset();
  }
  /// The first call makes the channel keep such copies.
  RefusedCopies& refused_copies();
  void tick() {
    if (keeps_copies()) channel_.want_flush();
  }

  std::size_t batches() const { return confirms_.batches(); }
  std::size_t messages() const { return confirms_.messages(); }

 private:
  bool keeps_copies() const { return copies_ && !copies_->empty(); }
  /// Answers each message by itself, except those that are kept.
  void answer_each(const PublishBatch& batch);

  ChannelCalls& channel_;
  Confirms confirms_;
  std::unique_ptr<RefusedCopies> copies_;
  bool on_{false};
};

}  // namespace warren::broker
