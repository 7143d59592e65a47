#include "node/protocols/amqp091/channel.h"

namespace warren::broker {

using amqp::MethodId;
using amqp::ReplyCode;

namespace {

template <class Method>
bool asks_for_reply(std::string_view arguments) {
  Method method;
  return amqp::decode(arguments, method) && !method.no_wait;
}

/// Whether the method acts outside its channel, and the client waits for its reply. Commits,
/// declarations and bindings do not count, because messages may depend on them.
bool is_awaited_request(MethodId id, std::string_view arguments) {
  switch (id) {
    case amqp::BasicGet::kId:
    case amqp::QueueUnbind::kId: return true;
    case amqp::BasicConsume::kId: return asks_for_reply<amqp::BasicConsume>(arguments);
    case amqp::QueueDelete::kId: return asks_for_reply<amqp::QueueDelete>(arguments);
    case amqp::QueuePurge::kId: return asks_for_reply<amqp::QueuePurge>(arguments);
    case amqp::ExchangeDelete::kId: return asks_for_reply<amqp::ExchangeDelete>(arguments);
    case amqp::ExchangeUnbind::kId: return asks_for_reply<amqp::ExchangeUnbind>(arguments);
    default: return false;
  }
}

/// Whether the answer may depend on consumers of a channel that the client knows to be closed.
bool must_follow_releases(const Session& session, MethodId id, std::string_view arguments) {
  if (session.releases.empty()) return false;
  return id == amqp::QueueDeclare::kId ? asks_for_reply<amqp::QueueDeclare>(arguments)
                                       : is_awaited_request(id, arguments);
}

void repeat_after_releases(Channel& channel, ChannelCalls& calls) {
  Session& session = calls.session();
  session.releases.then([&channel, alive = calls.alive(), call = calls.keep_call(),
                         resume = calls.suspend(), debt = session.debts.begin_work()] {
    if (alive.expired()) return;
    channel.on_method(call.id, call.arguments);
    resume();
  });
}

/// A get without acknowledgement would take a message that cannot reach its client.
bool is_skipped_request(const Session& session, MethodId id, std::string_view arguments) {
  if (id == amqp::BasicGet::kId && session.debts.has_peer_left()) return true;
  return is_awaited_request(id, arguments) && session.has_given_up();
}

bool is_settling_method(MethodId id) {
  return id == amqp::BasicAck::kId || id == amqp::BasicNack::kId || id == amqp::BasicReject::kId;
}

/// Requires: the method is no settlement.
bool has_reply(MethodId id, std::string_view arguments) {
  switch (id) {
    case amqp::BasicQos::kId:
    case amqp::BasicRecover::kId:
    case amqp::TxSelect::kId:
    case amqp::TxCommit::kId:
    case amqp::TxRollback::kId:
    case amqp::ChannelFlow::kId:
    case amqp::AccessRequest::kId: return true;
    case amqp::BasicCancel::kId: return asks_for_reply<amqp::BasicCancel>(arguments);
    case amqp::QueueDeclare::kId: return asks_for_reply<amqp::QueueDeclare>(arguments);
    case amqp::QueueBind::kId: return asks_for_reply<amqp::QueueBind>(arguments);
    case amqp::ExchangeDeclare::kId: return asks_for_reply<amqp::ExchangeDeclare>(arguments);
    case amqp::ExchangeBind::kId: return asks_for_reply<amqp::ExchangeBind>(arguments);
    case amqp::ConfirmSelect::kId: return asks_for_reply<amqp::ConfirmSelect>(arguments);
    default: return is_awaited_request(id, arguments);
  }
}

void wait_for_settlement(ChannelCalls& calls, const ChannelDeliveries& deliveries,
                         std::function<void()> then) {
  calls.broker().work().add([&deliveries, alive = calls.alive(), then = std::move(then),
                             resume = calls.suspend(), debt = calls.session().debts.begin_work()] {
    if (alive.expired()) return false;
    if (deliveries.is_settling()) return true;
    then();
    resume();
    return false;
  });
}

}  // namespace

Channel::Channel(Session& session, std::uint16_t number)
    : calls_(session, number, [this](MethodId id, std::string_view arguments) {
        if (id == ChannelPublisher::kContentHeader)
          return publisher_.on_content_header_again(arguments);
        id == amqp::BasicPublish::kId ? on_publish(arguments) : on_method(id, arguments);
      }) {
  calls_.broker().clients().channel_opened(session, number);
}

Channel::~Channel() { on_closed(); }

void Channel::on_method(MethodId id, std::string_view arguments) {
  calls_.begin(id, arguments);
  publisher_.flush_before_method();
  const bool follows_settlement = deliveries_.is_settling() && !is_settling_method(id);
  const bool waits = follows_settlement && has_reply(id, arguments);
  if (follows_settlement && !waits) deliveries_.subscriptions().long_settlement().finish();
  if (waits)
    wait_for_settlement(calls_, deliveries_,
                        [this, call = calls_.keep_call()] { on_method(call.id, call.arguments); });
  else if (must_follow_releases(calls_.session(), id, arguments))
    repeat_after_releases(*this, calls_);
  else if (!is_skipped_request(calls_.session(), id, arguments))
    make(id, arguments);
  calls_.end();
}

void Channel::make(MethodId id, std::string_view arguments) {
  switch (id) {
    case amqp::BasicAck::kId: return deliveries_.on_ack(arguments);
    case amqp::BasicNack::kId: return deliveries_.on_nack(arguments);
    case amqp::BasicReject::kId: return deliveries_.on_reject(arguments);
    case amqp::BasicGet::kId: return deliveries_.on_get(arguments);
    case amqp::BasicConsume::kId: return deliveries_.on_consume(arguments);
    case amqp::BasicCancel::kId: return deliveries_.on_cancel(arguments);
    case amqp::BasicQos::kId: return deliveries_.on_qos(arguments);
    case amqp::BasicRecover::kId:
    case amqp::BasicRecoverAsync::kId: return deliveries_.on_recover(id, arguments);
    case amqp::QueueDeclare::kId: return topology_.on_queue_declare();
    case amqp::QueueDelete::kId: return topology_.on_queue_delete(arguments);
    case amqp::QueuePurge::kId: return topology_.on_queue_purge(arguments);
    case amqp::QueueBind::kId:
    case amqp::QueueUnbind::kId: return topology_.on_queue_bind(id, arguments);
    case amqp::ExchangeDeclare::kId: return topology_.on_exchange_declare(arguments);
    case amqp::ExchangeDelete::kId: return topology_.on_exchange_delete(arguments);
    case amqp::ExchangeBind::kId:
    case amqp::ExchangeUnbind::kId: return topology_.on_exchange_bind(id, arguments);
    case amqp::TxSelect::kId:
    case amqp::TxCommit::kId:
    case amqp::TxRollback::kId: return on_tx(id);
    case amqp::ConfirmSelect::kId: return on_confirm_select(arguments);
    case amqp::ChannelFlow::kId: return on_flow(arguments);
    case amqp::ChannelFlowOk::kId: return;
    case amqp::AccessRequest::kId: return calls_.reply(amqp::AccessRequestOk{});
    default: return calls_.error(ReplyCode::command_invalid, "unimplemented method", id);
  }
}

void Channel::on_tx(MethodId id) {
  ChannelTransaction& transaction = publisher_.transaction();
  if (id == amqp::TxSelect::kId && publisher_.confirms().on())
    return calls_.error(ReplyCode::precondition_failed, "cannot switch from confirm to tx mode",
                        id);
  if (id == amqp::TxSelect::kId) return transaction.on_select();
  if (!transaction.on())
    return calls_.error(ReplyCode::precondition_failed, "channel is not transactional", id);
  id == amqp::TxCommit::kId ? transaction.on_commit() : transaction.on_rollback();
}

void Channel::on_confirm_select(std::string_view arguments) {
  amqp::ConfirmSelect method;
  if (!calls_.read(arguments, method)) return;
  if (publisher_.transaction().on())
    return calls_.error(ReplyCode::precondition_failed, "cannot switch from tx to confirm mode",
                        method.kId);
  publisher_.select_confirms();
  if (!method.no_wait) calls_.reply(amqp::ConfirmSelectOk{});
}

void Channel::on_flow(std::string_view arguments) {
  amqp::ChannelFlow method;
  if (!calls_.read(arguments, method)) return;
  if (!method.active) return calls_.error(ReplyCode::not_implemented, "active=false", method.kId);
  calls_.reply(amqp::ChannelFlowOk{true});
}

void Channel::on_turn_end() {
  if (!calls_.closed()) publisher_.flush();
}

bool Channel::prepare_close() {
  if (calls_.closed()) return true;
  if (deliveries_.is_settling()) {
    wait_for_settlement(calls_, deliveries_, [] {});
    return false;
  }
  const bool has_many_consumers = deliveries_.subscriptions().has_many_consumers();
  Session& session = calls_.session();
  const std::uint16_t number = calls_.number();
  if (!has_many_consumers && !session.debts.awaits_queues(number) &&
      !deliveries_.subscriptions().may_end_queues())
    return true;
  on_turn_end();
  on_closed();
  // An error may have removed this channel meanwhile.
  if (session.connection().channel(number) != this) return true;
  const bool awaits_releases = has_many_consumers && !session.releases.empty();
  if (!awaits_releases && !session.debts.awaits_queues(number)) return true;
  awaits_release_ = true;
  session.debts.when_channel_paid(number, [&session, number] {
    auto* channel = static_cast<Channel*>(session.connection().channel(number));
    if (channel == nullptr) return;
    channel->awaits_release_ = false;
    session.connection().channel_ready(number);
    session.touch();
  });
  return false;
}

void Channel::on_closed() {
  if (calls_.closed()) return;
  calls_.close();
  calls_.broker().clients().channel_closed(calls_.session(), calls_.number());
  publisher_.abandon();
  deliveries_.release();
}

void Channel::flush_confirms() {
  if (!std::exchange(calls_.flush_due, false) || calls_.closed()) return;
  // A transaction has no confirms. The frames that waited for its commit may have closed this
  // channel.
  if (!publisher_.transaction().commit().continue_commit()) publisher_.confirms().flush();
}

ChannelInfo Channel::info() const {
  const ChannelConfirms& confirms = publisher_.confirms();
  const ChannelTransaction& transaction = publisher_.transaction();
  ChannelInfo info;
  info.counts = calls_.counts();
  deliveries_.describe(info);
  info.number = calls_.number();
  info.unconfirmed = confirms.messages();
  info.uncommitted = transaction.publishes();
  info.batches = confirms.batches();
  info.batch_bytes = publisher_.batch_bytes();
  info.confirm = confirms.on();
  info.transactional = transaction.on();
  return info;
}

}  // namespace warren::broker
