#include "node/protocols/amqp10/reply_link.h"

#include "node/protocols/amqp10/source_checks.h"
#include "node/wire/amqp10/address.h"

namespace warren::amqp10 {

void ReplyLink::open() {
  if (request().snd_settle_mode != SenderSettles::settled ||
      terminus().expiry_policy != "link-detach" || terminus().timeout_s != 0)
    return fail(Fault{condition::kNotImplemented,
                      "a volatile queue needs snd-settle-mode settled, expiry-policy link-detach "
                      "and no timeout"});
  if (const auto fault = check_queue_source(terminus())) return fail(*fault);
  broker::Broker& broker = caller().broker();
  token_ = broker.random_name(broker::kReplyToPrefix) + broker::reply_suffix(broker.options().self);
  broker.replies().add(token_, *this);
  set_address(queue_address(token_));
  terminus().filter = {};
  terminus().distribution_mode = kMoveMode;
  accept({});
}

void ReplyLink::leave(const Then& then) {
  caller().broker().replies().remove(token_);
  then();
}

void ReplyLink::deliver_reply(broker::MessageView message, const BlockRef& block) {
  constexpr std::size_t kUnreadBytesMax = 4 << 20, kBacklogMax = 256;
  if (credit() == 0 || session().connection().output_bytes() > kUnreadBytesMax ||
      session().deliveries().backlog() >= kBacklogMax)
    return;
  OutgoingMessage& reply = session().outgoing();
  reply.build(message, {});
  if (use_credit(reply.size()))
    session().deliveries().send_unheld(handle(),
                                       {reply.front(), reply.body(), reply.back(), &block});
}

}  // namespace warren::amqp10
