#include "node/migration/relay/forwarder.h"

#include <fmt/format.h>

#include <algorithm>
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
    : context_(context),
      home_(home),
      vhost_(vhost),
      account_(account),
      gate_(context, opposite(home), vhost, std::bind_front(&Forwarder::forward, this)),
      publishes_(context, home, vhost, std::bind_front(&Forwarder::settle, this)),
      link_(context.env, context.old, opposite(home), vhost, "relay", events()) {}

AmqpLink::Events Forwarder::events() {
  constexpr std::uint16_t kPrefetch = 200;
  return {.open =
              [this] {
                link_.client().call<amqp::BasicQosOk>(amqp::BasicQos{0, kPrefetch, false},
                                                      [](const auto&) {});
              },
          .delivery = [this](const shovel::Incoming& message) { gate_.add(message); },
          .after_input = [this] { advance(); },
          .reads = [this] { return has_room(); }};
}

/// The messages for a node that is down have a budget of their own, so that the others can pass.
bool Forwarder::has_room() const {
  constexpr std::size_t kHeldBytesMax = 1 << 20, kStalledBytesMax = 16 << 20;
  std::size_t stalled = 0;
  if (!context_.env.has_alarm())
    for (const auto& [member, outlet] : loads_) stalled += outlet.stalled_bytes();
  return bytes_ < kHeldBytesMax + std::min(stalled, kStalledBytesMax) && gate_.has_room();
}

/// Replicated queues depend on no single member, and share one outlet.
LoadOutlet& Forwarder::outlet_for(const std::string& address) {
  const metadata::QueueDef* queue = context_.env.catalogue().find_queue(vhost_, address);
  const std::uint64_t member = queue == nullptr || queue->moves() ? 0 : queue->home;
  return loads_.try_emplace(member, context_.env, vhost_, std::bind_front(&Forwarder::settle, this))
      .first->second;
}

/// An error interrupts all subscribers, so a delay is one only when it keeps the relay from ending.
std::string Forwarder::error() const {
  if (link_.has_ended()) return link_.error();
  return publishes_.error().empty() && context_.stopping ? delay() : publishes_.error();
}

std::string Forwarder::delay() const {
  for (const auto& [member, outlet] : loads_)
    if (!outlet.error().empty()) return outlet.error();
  return "";
}

void Forwarder::tick() {
  link_.tick();
  gate_.tick();
  publishes_.tick();
  advance();
  link_.flush();
}

void Forwarder::advance() {
  for (auto& [member, outlet] : loads_) outlet.advance();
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
  if (home_ == Side::old || is_direct) return publishes_.add(std::move(kept));
  LoadOutlet& outlet = outlet_for(kept.consumer_tag);
  outlet.add(std::move(kept));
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
