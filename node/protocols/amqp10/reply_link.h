#pragma once
// Direct reply-to: a link that receives replies without a queue.

#include <string>
#include <string_view>

#include "node/broker/reply_registry.h"
#include "node/protocols/amqp10/outgoing_link.h"

namespace warren::amqp10 {

/// A reply is delivered at most once. It is dropped if the link has no credit, or if the client is
/// far behind with reading.
class ReplyLink final : public OutgoingLink, private broker::ReplySink {
 public:
  static constexpr std::string_view kCapability = "rabbitmq:volatile-queue";

  using OutgoingLink::OutgoingLink;

 private:
  void open() override;
  void leave(const Then& then) override;
  void deliver_reply(broker::MessageView message, const BlockRef& block) override;

  std::string token_;
};

}  // namespace warren::amqp10
