#pragma once
// Knows the queues in which a client's messages must keep their order across a reconnect, and
// whether that client has left. Pure.

#include <cstdint>
#include <functional>
#include <memory>
#include <span>

#include "node/queues/queue/queue_api.h"

namespace warren::broker {

class Broker;
class Caller;

/// Owner: a MessageWriter and its batches, which may outlive the connection.
class PublisherOrder final : public OrderGuard,
                             public std::enable_shared_from_this<PublisherOrder> {
 public:
  explicit PublisherOrder(const Caller& caller);

  /// The client repeats its unconfirmed messages when it resumes its session, so their order is
  /// protected in all queues. `is_resumed` reports whether another connection has the session now.
  void note_resumable_session(std::function<bool()> is_resumed);
  /// For a publisher without a connection. `has_given_up` is as in ClientSession.
  void watch_request(std::function<bool()> has_left, bool has_given_up);
  /// Whether the messages that the caller publishes now are late already.
  bool is_input_late(const Caller& caller) const;

  bool protects(const metadata::QueueDef& queue) const override;
  bool has_publisher_left() const override;
  bool may_publisher_have_moved() const override;
  void refuse(PublishBatch& batch, std::span<const RecordRef> records,
              const metadata::QueueDef& queue) override;

 private:
  bool is_resumable() const { return static_cast<bool>(is_resumed_); }
  bool is_resumed() const { return is_resumable() && is_resumed_(); }

  Broker& broker_;
  const std::uint64_t connection_;  ///< 0 for a request
  std::function<bool()> has_request_ended_, is_resumed_;
  bool is_request_given_up_{false};
  bool has_warned_{false};
};

}  // namespace warren::broker
