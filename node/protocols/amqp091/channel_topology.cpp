// Translates the methods for exchanges, queues and bindings into calls of Topology, and the results
// into frames.

#include "node/protocols/amqp091/channel_topology.h"

#include <algorithm>

#include "node/broker/turn/fan_outs.h"
#include "node/wire/amqp091/waiting_close.h"

namespace warren::broker {

using amqp::MethodId;
using amqp::ReplyCode;

namespace {

/// Removes line breaks from a name, as RabbitMQ does.
std::string clean(std::string_view name) {
  std::string out(name);
  std::erase_if(out, [](char c) { return c == '\r' || c == '\n'; });
  return out;
}

/// Without a majority, a client that declares a queue again does not wait for a node that is down.
bool is_out_of_reach(Broker& broker, const QueueEndpoint& queue) {
  if (!broker.env().lacks_majority()) return false;
  const metadata::QueueDef& def = queue.def();
  const std::uint64_t node = def.moves() ? broker.queues().leader_of(def.uid) : def.home;
  return !queue.reachable() || (def.moves() && node == 0) ||
         (node != broker.options().self && broker.env().suspects(node));
}

/// An unknown exchange type closes the connection in RabbitMQ 3.10, and the channel in 4.2.
ReplyCode unknown_type_code(const Broker& broker) {
  return broker.catalogue().cluster().level >= metadata::CompatLevel::v4_2
             ? ReplyCode::precondition_failed
             : ReplyCode::command_invalid;
}

bool closes_next(const ChannelCalls& channel) {
  return amqp::WaitingClose(channel.session().connection()).is_next_for(channel.number());
}

}  // namespace

// ---- names and locks ----------------------------------------------------------------------------

bool ChannelTopology::resolve_name(std::string& name, MethodId id) {
  if (!name.empty()) return true;
  if (last_queue_.empty()) {
    channel_.error(ReplyCode::not_found, "no previously declared queue", id);
    return false;
  }
  name = last_queue_;
  return true;
}

Operation ChannelTopology::begin_operation(bool no_wait) {
  has_unawaited_ = no_wait;
  return {.is_awaited = !no_wait, .has_given_up = [this] { return closes_next(channel_); }};
}

template <class T, class Then>
Topology::Done<T> ChannelTopology::answer(MethodId id, Then then) {
  return [this, id, then = std::move(then), resume = channel_.suspend()](const Result<T>& result) {
    has_unawaited_ = false;
    if (result) then(result);
    else if (id == amqp::ExchangeDeclare::kId && result.error().code == Errc::unsupported)
      channel_.error(unknown_type_code(channel_.session().broker()), result.error().text, id);
    else if (result.error().code != Errc::cancelled || !(closes_next(channel_) || channel_.session().has_hung_up()))
      channel_.error(result.error(), id);
    resume();
  };
}

// ---- exchanges ----------------------------------------------------------------------------------

void ChannelTopology::on_exchange_declare(std::string_view arguments) {
  amqp::ExchangeDeclare method;
  if (!channel_.read(arguments, method)) return;
  const MethodId id = method.kId;
  const std::string name = clean(method.exchange);
  const bool no_wait = method.no_wait;
  const auto ok = [this, no_wait] {
    if (!no_wait) channel_.reply(amqp::ExchangeDeclareOk{});
  };
  if (method.passive) {
    if (name.empty())
      return channel_.error(ReplyCode::access_refused,
                            "operation not permitted on the default exchange", id);
    const bool there =
        channel_.broker().catalogue().find_exchange(channel_.vhost_name(), name) != nullptr;
    return there
               ? ok()
               : channel_.error(ReplyCode::not_found, "no " + channel_.where("exchange", name), id);
  }
  auto table = FieldTable::decode(method.arguments.pairs);
  if (!table) return channel_.error(ReplyCode::syntax_error, "malformed arguments", id);
  metadata::ExchangeDef def;
  def.vhost = channel_.vhost_name();
  def.name = name;
  def.type = method.type;
  def.durable = method.durable;
  def.auto_delete = method.auto_delete;
  def.internal = method.internal;
  def.arguments = std::move(*table);
  def.user = channel_.session().user();
  topology_.declare_exchange(def, answer<bool>(id, [ok](const auto&) { ok(); }), begin_operation(no_wait));
}

void ChannelTopology::on_exchange_delete(std::string_view arguments) {
  amqp::ExchangeDelete method;
  if (!channel_.read(arguments, method)) return;
  const std::string name = clean(method.exchange);
  const bool no_wait = method.no_wait;
  topology_.delete_exchange(name, method.if_unused,
                            answer<void>(method.kId, [this, no_wait](const auto&) {
                              if (!no_wait) channel_.reply(amqp::ExchangeDeleteOk{});
                            }), begin_operation(no_wait));
}

void ChannelTopology::on_exchange_bind(MethodId id, std::string_view arguments) {
  amqp::ExchangeBind method;  // unbind has the same fields
  if (!channel_.read(arguments, method)) return;
  metadata::BindingDef def;
  def.vhost = channel_.vhost_name();
  def.source = clean(method.source);
  def.destination = clean(method.destination);
  def.to_queue = false;
  def.routing_key = method.routing_key;
  auto table = FieldTable::decode(method.arguments.pairs);
  if (!table) return channel_.error(ReplyCode::syntax_error, "malformed arguments", id);
  def.arguments = std::move(*table);
  bind(def, id == amqp::ExchangeUnbind::kId, id, method.no_wait);
}

// ---- queues -------------------------------------------------------------------------------------

void ChannelTopology::declare_queue(const ChannelCalls::KeptCall& call, int tried) {
  amqp::QueueDeclare method;
  if (!channel_.read(call.arguments, method)) return;
  const MethodId id = method.kId;
  std::string name = clean(method.queue);
  const bool no_wait = method.no_wait;
  if (name == kReplyTo || name.starts_with(kReplyToPrefix)) {
    return declare_reply_queue(name, no_wait);
  }
  if (method.passive) {
    const auto queue = channel_.find_queue(name);  // here "" does not mean the last declared queue
    if (!queue) return channel_.error(queue.error(), id);
    if (channel_.broker().queue_deleter().state((*queue)->def().uid) != QueueDeleter::State::open)
      return channel_.error(channel_.error_of(QueueError::gone, (*queue)->def()), id);
    if (const auto& def = (*queue)->def(); def.auto_delete && channel_.broker().queue_deleter().lingers(def.uid))
      return channel_.broker().queue_deleter().when_gone(
          def.uid, [this, call, alive = channel_.alive(), resume = channel_.suspend()] {
            if (alive.expired()) return;
            declare_queue(call, 0);
            if (!alive.expired()) resume();
          });
    note_passive_declaration(channel_.broker(), **queue);
    last_queue_ = name;
    return reply_declare(call, name, no_wait);
  }
  auto table = FieldTable::decode(method.arguments.pairs);
  if (!table) return channel_.error(ReplyCode::syntax_error, "malformed arguments", id);
  metadata::QueueDef def;
  def.vhost = channel_.vhost_name();
  def.durable = method.durable;
  def.exclusive = method.exclusive;
  def.auto_delete = method.auto_delete;
  def.arguments = std::move(*table);
  def.user = channel_.session().user();
  def.owner_connection = method.exclusive ? channel_.session().id() : 0;
  def.home = channel_.broker().options().self;
  const bool generated = name.empty();
  if (generated) name = channel_.broker().random_name("amq.gen-");
  def.name = name;
  const auto declared = [this, name, no_wait, call,
                         tried](const Result<bool>& made) {
    last_queue_ = name;
    if (*made) return reply_declare(call, name, no_wait, true);
    // It takes a minute to learn whether an unresponsive node's queues will be deleted, so the
    // client waits only a few rounds.
    constexpr int kOften = 5;  // one second each, after the waits of Topology
    reply_declare(
        call, name, no_wait, false, [this, call, tried] { declare_queue(call, tried + 1); },
        tried < kOften);
  };
  topology_.declare_queue({std::move(def), generated, tried == 0}, answer<bool>(id, declared), begin_operation(no_wait));
}

/// Tells a replier whether the direct reply-to requester is still connected.
void ChannelTopology::declare_reply_queue(const std::string& name, bool no_wait) {
  const auto answer = [this, name, no_wait](bool known) {
    if (!known)
      return channel_.error(ReplyCode::not_found, "no " + channel_.where("queue", name),
                            amqp::QueueDeclare::kId);
    amqp::QueueDeclareOk ok;
    ok.queue = name;
    ok.consumer_count = 1;
    if (!no_wait) channel_.reply(ok);
  };
  const std::uint64_t member = reply_member(name);
  if (name == kReplyTo || channel_.broker().replies().find(name) != nullptr) return answer(true);
  if (member == 0 || member == channel_.broker().options().self) return answer(false);
  channel_.broker().pipes().ask_reply(
      member, name, [alive = channel_.alive(), answer, resume = channel_.suspend()](bool known) {
        if (alive.expired()) return;
        answer(known);
        resume();
      });
}

/// `again`, if set, redeclares the queue when it turns out to be deleted. With `may_wait`, it is
/// also used while that is undecided.
void ChannelTopology::reply_declare(const ChannelCalls::KeptCall& call, const std::string& name, bool no_wait, bool made,
                                    std::function<void()> again, bool may_wait) {
  if (no_wait) return;
  const auto answer = [this, name](const QueueDepth& depth) {
    amqp::QueueDeclareOk ok;
    ok.queue = name;
    ok.message_count = static_cast<std::uint32_t>(std::min<std::uint64_t>(depth.ready, UINT32_MAX));
    ok.consumer_count = static_cast<std::uint32_t>(depth.consumers);
    channel_.reply(ok);
  };
  auto queue = channel_.broker().endpoint(channel_.vhost_name(), name);
  if (!queue || (made && queue->def().moves() && channel_.broker().queues().leader_of(queue->def().uid) == 0))
    return answer({});
  const auto answer_estimate = [this, answer, alive = channel_.alive(), uid = queue->def().uid](const auto& resume) {
    channel_.broker().env().estimate_queue(uid, [answer, alive, resume](const QueueEstimate& estimate) {
      if (alive.expired()) return;
      // Some programs refuse to start beside another consumer, so none is made up.
      answer({estimate.messages.value_or_one(), estimate.consumers.value().value_or(0)});
      resume();
    });
  };
  if (again && is_out_of_reach(channel_.broker(), *queue)) return answer_estimate(channel_.suspend());
  QueueEndpoint& endpoint = *queue;
  channel_.broker().flow().fan_outs().complete(endpoint.def().uid);
  endpoint.ask_depth([this, alive = channel_.alive(), call, queue, answer, answer_estimate, again = std::move(again),
                      may_wait, resume = channel_.suspend()](const Asked<QueueDepth>& depth) {
    if (alive.expired()) return;
    Broker& broker = channel_.broker();
    const auto anew = [alive, again, resume] {
      if (alive.expired()) return;
      again();
      if (!alive.expired()) resume();
    };
    if (depth.error == QueueError::home_down && may_wait &&
        broker.queue_deleter().judges(queue->def().uid))
      return broker.queue_deleter().when_gone(queue->def().uid, anew);
    // The leader may have applied the deletion first, in which case the queue appears to be down.
    const bool deleted = depth.error != QueueError::none &&
                         broker.catalogue().find_queue(queue->def().uid) == nullptr;
    if (((depth.error == QueueError::gone && may_wait) || deleted) && again)
      return broker.env().catch_up([anew](bool) { anew(); });
    const bool may_estimate = (again && broker.env().lacks_majority()) ||
                                 (!deleted && may_await_leader(channel_.asker(), queue->def()));
    if (depth.error == QueueError::none)
      answer(depth.value);
    else if (depth.error == QueueError::home_down && may_estimate)
      return answer_estimate(resume);
    else if (depth.error == QueueError::home_down)
      channel_.fail_or_wait(channel_.error_of(depth.error, queue->def()), call);
    else if (depth.error == QueueError::gone && again && channel_.asker().is_application)
      channel_.fail_or_wait(
          make_error(Errc::unavailable, channel_.where("queue", queue->def().name) + " is still being deleted"), call);
    else
      channel_.error(channel_.error_of(depth.error, queue->def()), amqp::QueueDeclare::kId);
    resume();
  });
}

void ChannelTopology::on_queue_bind(MethodId id, std::string_view arguments) {
  metadata::BindingDef def;
  def.vhost = channel_.vhost_name();
  std::string_view pairs;
  bool no_wait = false;
  if (id == amqp::QueueBind::kId) {
    amqp::QueueBind method;
    if (!channel_.read(arguments, method)) return;
    def.destination = clean(method.queue);
    def.source = clean(method.exchange);
    def.routing_key = method.routing_key;
    pairs = method.arguments.pairs;
    no_wait = method.no_wait;
  } else {
    amqp::QueueUnbind method;
    if (!channel_.read(arguments, method)) return;
    def.destination = clean(method.queue);
    def.source = clean(method.exchange);
    def.routing_key = method.routing_key;
    pairs = method.arguments.pairs;
  }
  auto table = FieldTable::decode(pairs);
  if (!table) return channel_.error(ReplyCode::syntax_error, "malformed arguments", id);
  def.arguments = std::move(*table);
  const bool unnamed = def.destination.empty();
  if (!resolve_name(def.destination, id)) return;
  if (unnamed && def.routing_key.empty()) def.routing_key = def.destination;
  if (def.destination == kReplyTo || def.destination.starts_with(kReplyToPrefix))
    return channel_.error(ReplyCode::access_refused,
                          "operation not permitted on " + def.destination, id);
  bind(def, id == amqp::QueueUnbind::kId, id, no_wait);
}

void ChannelTopology::bind(const metadata::BindingDef& def, bool remove, MethodId id,
                           bool no_wait) {
  const auto ok = [this, remove, to_queue = def.to_queue, no_wait](const auto&) {
    if (no_wait) return;
    if (to_queue && remove) channel_.reply(amqp::QueueUnbindOk{});
    if (to_queue && !remove) channel_.reply(amqp::QueueBindOk{});
    if (!to_queue && remove) channel_.reply(amqp::ExchangeUnbindOk{});
    if (!to_queue && !remove) channel_.reply(amqp::ExchangeBindOk{});
  };
  remove ? topology_.unbind(def, answer<void>(id, ok), begin_operation(no_wait))
         : topology_.bind(def, answer<void>(id, ok), begin_operation(no_wait));
}

void ChannelTopology::on_queue_purge(std::string_view arguments) {
  amqp::QueuePurge method;
  if (!channel_.read(arguments, method)) return;
  std::string name = clean(method.queue);
  if (!resolve_name(name, method.kId)) return;
  topology_.purge(name, answer<std::uint64_t>(
                            method.kId, [this, no_wait = method.no_wait](const auto& removed) {
                              amqp::QueuePurgeOk ok;
                              ok.message_count = static_cast<std::uint32_t>(*removed);
                              if (!no_wait) channel_.reply(ok);
                            }), begin_operation(method.no_wait));
}

void ChannelTopology::on_queue_delete(std::string_view arguments) {
  amqp::QueueDelete method;
  if (!channel_.read(arguments, method)) return;
  const MethodId id = method.kId;
  std::string name = clean(method.queue);
  if (!resolve_name(name, id)) return;
  const bool no_wait = method.no_wait;
  const auto ok = [this, no_wait](const Result<Figure>& messages) {
    amqp::QueueDeleteOk done;
    done.message_count = static_cast<std::uint32_t>(messages->value_or_one());
    if (!no_wait) channel_.reply(done);
  };
  topology_.delete_queue(name, {method.if_unused, method.if_empty}, answer<Figure>(id, ok), begin_operation(no_wait));
}

}  // namespace warren::broker
