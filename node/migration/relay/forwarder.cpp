#include "node/migration/relay/forwarder.h"

#include <fmt/format.h>

#include <utility>

namespace warren::migration {

void RelayAccount::note(const std::string& sentence) {
  constexpr std::size_t kLossesMax = 50;
  if (losses.size() >= kLossesMax && !losses.contains(sentence))
    losses.insert("further temporary queues have missed messages");
  else if (losses.insert(sentence).second)
    env.log().warning(LogArea::general, "migration: {}", sentence);
}

Forwarder::Forwarder(Context& context, Side home, const std::string& vhost, RelayAccount& account)
    : home_(home),
      vhost_(vhost),
      account_(account),
      gate_(context, far_side(home), vhost, std::bind_front(&Forwarder::forward, this)),
      loads_(context.env, vhost, std::bind_front(&Forwarder::settle, this)),
      publishes_(context, home, vhost, std::bind_front(&Forwarder::settle, this)),
      link_(context.env, context.old, far_side(home), vhost, "relay", events()) {}

AmqpLink::Events Forwarder::events() {
  constexpr std::uint16_t kPrefetch = 200;
  constexpr std::size_t kHeldBytesMax = 1 << 20;
  return {.open =
              [this] {
                link_.client().call<amqp::BasicQosOk>(amqp::BasicQos{0, kPrefetch, false},
                                                      [](const auto&) {});
              },
          .delivery = [this](const shovel::Incoming& message) { gate_.add(message); },
          .after_input = [this] { advance(); },
          .reads = [this] { return bytes_ < kHeldBytesMax && gate_.has_room(); }};
}

void Forwarder::tick() {
  link_.tick();
  gate_.tick();
  publishes_.tick();
  advance();
  link_.flush();
}

void Forwarder::advance() {
  loads_.advance();
  publishes_.advance();
}

/// The consumer is exclusive, so that it cannot overtake that of a deposed leader.
void Forwarder::consume(const std::string& address, const std::function<void()>& done) {
  const std::string queue = stand_in_name(address);
  amqp::BasicConsume method;
  method.queue = queue;
  method.consumer_tag = address;
  method.exclusive = true;
  link_.client().call<amqp::BasicConsumeOk>(method, [done](const auto&) { done(); });
  link_.flush();
}

void Forwarder::cancel(const std::string& address, const std::function<void()>& done) {
  link_.client().call<amqp::BasicCancelOk>(amqp::BasicCancel{address, false},
                                           [done](const auto&) { done(); });
  link_.flush();
}

void Forwarder::forward(const shovel::Incoming& message) {
  KeptDelivery kept(message);
  const bool is_direct = is_direct_reply(kept.consumer_tag);
  if (is_direct || kept.routing_key == stand_in_name(kept.consumer_tag))
    kept.routing_key = kept.consumer_tag;
  if (kept.redelivered) ++account_.duplicates;
  bytes_ += kept.bytes();
  if (home_ == Side::here && !is_direct)
    loads_.add(std::move(kept));
  else
    publishes_.add(std::move(kept));
}

void Forwarder::settle(const KeptDelivery& message, std::string_view refusal) {
  if (!refusal.empty())
    account_.note(fmt::format("{} has missed messages of the other broker: {}",
                              describe("queue", {vhost_, message.consumer_tag}), refusal));
  bytes_ -= message.bytes();
  link_.client().send(amqp::BasicAck{message.tag, false});
  link_.flush();
}

}  // namespace warren::migration
