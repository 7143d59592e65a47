#include "node/migration/core/reply_gate.h"

#include <utility>

#include "node/message/properties.h"

namespace warren::migration {

KeptDelivery::KeptDelivery(const shovel::Incoming& message)
    : tag(message.tag),
      redelivered(message.redelivered),
      consumer_tag(message.consumer_tag),
      exchange(message.exchange),
      routing_key(message.routing_key),
      properties(message.properties),
      body(message.keep ? message.keep : Block::copy_of(message.body)) {}

shovel::Incoming KeptDelivery::view() const {
  return {tag,  exchange,     routing_key, properties,  body->bytes(),
          body, std::nullopt, redelivered, consumer_tag};
}

ReplyGate::ReplyGate(Context& context, Side from, std::string vhost, Pass pass)
    : context_(context), from_(from), vhost_(std::move(vhost)), pass_(std::move(pass)) {}

bool ReplyGate::has_room() const {
  constexpr std::size_t kHeldBytesMax = 1 << 20;
  return bytes_ < kHeldBytesMax;
}

/// The address of a message that has to wait behind others is prepared meanwhile.
void ReplyGate::add(const shovel::Incoming& message) {
  const auto properties = translated(message.properties);
  if (waiting_.empty()) {
    if (properties) return pass(message, *properties);
    waits_since_ = context_.env.steady_ms();
  }
  bytes_ += waiting_.emplace_back(message).bytes();
}

/// A fault of the relay must not stop a queue, so its requests finally pass unchanged.
void ReplyGate::tick() {
  constexpr Millis kPatienceMs = 30'000;
  const Millis now = context_.env.steady_ms();
  for (; !waiting_.empty(); waiting_.pop_front()) {
    const auto properties = translated(waiting_.front().properties);
    if (!properties && now - waits_since_ < kPatienceMs) return;
    if (properties && now - waits_since_ < kPatienceMs) waits_since_ = now;
    bytes_ -= waiting_.front().bytes();
    pass(waiting_.front().view(), properties.value_or(""));
  }
}

std::optional<std::string> ReplyGate::translated(std::string_view properties) {
  amqp::PropertiesScan scan;
  if (context_.replies == nullptr || !amqp::scan_properties(properties, scan) ||
      scan.reply_to.empty())
    return "";
  auto address = context_.replies->translate(from_, {vhost_, std::string(scan.reply_to)});
  if (!address) return std::nullopt;
  if (*address == scan.reply_to) return "";
  amqp::BasicProperties changed = *amqp::decode_properties(properties);
  changed.reply_to = std::move(address);
  return amqp::encode_properties(changed);
}

void ReplyGate::pass(shovel::Incoming message, std::string_view properties) {
  if (!properties.empty()) message.properties = properties;
  pass_(message);
}

}  // namespace warren::migration
