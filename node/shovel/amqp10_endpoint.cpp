#include "node/shovel/amqp10_endpoint.h"

#include <fmt/format.h>

#include <utility>

namespace warren::shovel {

namespace {

amqp10::LinkClient::Options link_options(const Definition& definition, bool is_destination,
                                         const Uri& uri) {
  constexpr std::uint32_t kHeartbeatS = 10, kHeartbeatMaxS = 3'600;
  amqp10::LinkClient::Options out;
  const std::string sasl = uri.option("sasl");
  if (sasl == "none")
    out.mechanism.clear();
  else if (sasl == "external" || uri.option("auth_mechanism") == "external")
    out.mechanism = "EXTERNAL";
  else if (sasl == "anon" || (sasl.empty() && !uri.user))
    out.mechanism = "ANONYMOUS";
  out.user = uri.user.value_or("guest");
  out.password = uri.password.value_or("guest");
  out.hostname = uri.option("hostname");
  if (out.hostname.empty())
    out.hostname = uri.vhost == "/" || uri.vhost.empty() ? uri.host : "vhost:" + uri.vhost;
  out.container = "Shovel " + definition.name;
  out.sends = is_destination;
  out.address = is_destination ? *definition.destination.address : *definition.source.address;
  out.settled = is_destination ? definition.ack_mode != AckMode::on_confirm
                               : definition.ack_mode == AckMode::no_ack;
  // Some brokers refuse short idle time-outs, so this one is longer than two heartbeats.
  out.idle_ms = uri.number("heartbeat", kHeartbeatS, kHeartbeatMaxS) * 6'000;
  return out;
}

}  // namespace

Amqp10Endpoint::Amqp10Endpoint(ClientHandler& handler, const Definition& definition,
                               bool is_destination, const Uri& uri, Millis now)
    : handler_(handler),
      link_(*this, link_options(definition, is_destination, uri), written_, now) {}

void Amqp10Endpoint::attach(std::uint16_t prefetch, std::function<void()> attached) {
  prefetch_ = prefetch;
  attached_ = std::move(attached);
  link_.attach();
}

void Amqp10Endpoint::on_attached() {
  link_.set_prefetch(prefetch_);
  std::exchange(attached_, nullptr)();
}

void Amqp10Endpoint::publish(std::string_view message) {
  if (link_.message_max() == 0 || message.size() <= link_.message_max()) return link_.send(message);
  too_large_ = fmt::format(
      "amqp:link:message-size-exceeded - the next message of the source has {} bytes, but the "
      "destination takes at most {} bytes",
      message.size(), link_.message_max());
}

void Amqp10Endpoint::on_message(std::uint64_t number, std::string_view message) {
  Incoming incoming;
  incoming.tag = number;
  incoming.sections = message;
  handler_.on_delivery(incoming);
}

amqp::Output& Amqp10Endpoint::output() {
  if (!written_.empty()) output_.append(std::exchange(written_, {}));
  return output_;
}

void Amqp10Endpoint::on_bytes(std::string_view bytes, Millis now) {
  link_.on_bytes(bytes, now);
  if (link_.backlog() == 0 || link_.transferred() != transferred_) set_blocked(false);
}

/// AMQP 1.0 has no notice of an alarm: the broker just gives no more credit.
void Amqp10Endpoint::on_tick(Millis now, bool reading) {
  const bool moved = std::exchange(transferred_, link_.transferred()) != link_.transferred();
  set_blocked(link_.backlog() > 0 && !moved);
  link_.on_tick(now, reading);
}

void Amqp10Endpoint::set_blocked(bool blocked) {
  if (std::exchange(blocked_, blocked) != blocked && !abandoned_) handler_.on_blocked(blocked);
}

void Amqp10Endpoint::abandon() {
  abandoned_ = true;
  link_.abandon();
}

}  // namespace warren::shovel
