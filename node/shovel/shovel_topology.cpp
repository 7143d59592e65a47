// The steps before a shovel moves messages: declaring queues, enabling confirms and starting the
// consumer.

#include <algorithm>
#include <limits>
#include <utility>

#include "node/shovel/shovel.h"

namespace warren::shovel {

void Shovel::ensure_queue(End end, const Wanted& wanted, std::function<void(std::uint32_t)> done) {
  amqp::QueueDeclare look;
  look.queue = wanted.queue;
  look.passive = true;
  auto shared = std::make_shared<std::function<void(std::uint32_t)>>(std::move(done));
  client(end).call<amqp::QueueDeclareOk>(
      look, [shared](const amqp::QueueDeclareOk& ok) { (*shared)(ok.message_count); },
      [this, end, wanted, shared](std::uint16_t code, const std::string& text) {
        if (wanted.predeclared || code != static_cast<std::uint16_t>(amqp::ReplyCode::not_found))
          return fail(end, text);
        const std::string arguments = wanted.arguments.encode();
        amqp::QueueDeclare make;
        make.queue = wanted.queue;
        make.durable = true;
        make.arguments.pairs = arguments;
        client(end).call<amqp::QueueDeclareOk>(
            make, [shared](const amqp::QueueDeclareOk& ok) { (*shared)(ok.message_count); });
      });
}

void Shovel::declare(End end, std::size_t next) {
  const bool at_source = end == End::source;
  const auto& all =
      at_source ? definition_.source.declarations : definition_.destination.declarations;
  if (next == all.size()) return at_source ? declare(End::destination, 0) : prepare_destination();
  send_declaration(client(end), all[next], [this, end, next](const std::string& queue) {
    if (end == End::source && !queue.empty()) queue_ = queue;
    declare(end, next + 1);
  });
}

void Shovel::prepare_destination() {
  const Destination& to = definition_.destination;
  if (to.address) return amqp10_end(End::destination)->attach(0, [this] { prepare_source(); });
  if (!to.queue) return prepare_source();
  ensure_queue(End::destination, {*to.queue, to.queue_arguments, to.predeclared},
               [this](std::uint32_t) { prepare_source(); });
}

void Shovel::prepare_source() {
  const Source& from = definition_.source;
  if (from.address) return consume({}, 0);
  if (from.queue.empty() && !queue_.empty()) return consume(queue_, 0);
  if (from.queue.empty()) return declare_own_queue();
  ensure_queue(End::source, {from.queue, from.queue_arguments, from.predeclared},
               [this](std::uint32_t messages) { consume(definition_.source.queue, messages); });
}

void Shovel::declare_own_queue() {
  amqp::QueueDeclare make;
  make.exclusive = true;
  client(End::source).call<amqp::QueueDeclareOk>(make, [this](const amqp::QueueDeclareOk& ok) {
    const std::string queue(ok.queue);
    amqp::QueueBind bind;
    bind.queue = queue;
    bind.exchange = definition_.source.exchange;
    bind.routing_key = definition_.source.exchange_key;
    client(End::source).call<amqp::QueueBindOk>(bind, [this, queue](const amqp::QueueBindOk&) {
      consume(queue, 0);
    });
  });
}

Engine::Consumer Shovel::consumer() const {
  FieldTable arguments = definition_.source.consumer_arguments;
  if (stream_) stream_->resume_in(arguments);
  return {queue_, std::string(kConsumerTag), arguments.encode(), prefetch_,
          definition_.ack_mode == AckMode::no_ack};
}

bool Shovel::find_place() {
  const bool has_offset = definition_.source.consumer_arguments.find(kStreamOffsetName) != nullptr;
  const bool is_stream =
      !definition_.source.address && host_.is_stream(queue_).value_or(has_offset);
  const std::optional<StreamStart> start = is_stream ? host_.open_stream(queue_) : std::nullopt;
  if (!start) {
    stream_.reset();
    return !is_stream;
  }
  if (!stream_ || stream_->pass() != start->pass) {
    stream_.emplace(*start);
    if (start->place && !left_) left_ = start->place->left;
  }
  stream_->on_subscribed();
  return true;
}

void Shovel::consume(std::string queue, std::uint32_t messages) {
  queue_ = std::move(queue);
  surplus_.clear();
  if (!find_place()) {
    awaits_place_ = messages;
    return;
  }
  const DeleteAfter& after = definition_.source.delete_after;
  if (!left_ && after.kind != DeleteAfter::Kind::never)
    left_ = after.kind == DeleteAfter::Kind::count ? after.count : messages;
  if (left_ == 0U) return close_ends();
  constexpr std::uint16_t kMost = std::numeric_limits<std::uint16_t>::max();
  prefetch_ = definition_.source.prefetch == 0 ? kMost : definition_.source.prefetch;
  if (left_ && *left_ < prefetch_) prefetch_ = static_cast<std::uint16_t>(*left_);
  const auto run = [this] {
    phase_ = Phase::running;
    delivered_at_ = now_;
    enter(Status::State::running, {});
  };
  const auto subscribe = [this, run] {
    if (definition_.source.address) return amqp10_end(End::source)->attach(prefetch_, run);
    begin_consuming(consumer(), run);
  };
  if (speaks_amqp10(End::destination) || definition_.ack_mode != AckMode::on_confirm)
    return subscribe();
  select_mode({Move::By::shovel, queue_, definition_.destination.queue}, subscribe);
}

}  // namespace warren::shovel
