#include "node/broker/holding_exchanges.h"

#include <algorithm>
#include <utility>

#include "node/broker/broker.h"
#include "node/broker/dead_letter_route.h"
#include "node/broker/definitions/admission.h"
#include "node/broker/policies/queue_arguments.h"
#include "node/broker/routing/delay.h"
#include "node/broker/routing/holding.h"
#include "node/broker/routing/stable_hash.h"
#include "node/message/copy_record.h"
#include "node/message/properties.h"

namespace warren::broker {

namespace {

/// Returns the command that creates such an exchange's queue, and nothing for other exchanges.
std::optional<metadata::Command> delay_for(const metadata::ExchangeDef& exchange) {
  if (!routing::holding_of(exchange).any()) return std::nullopt;
  metadata::QueueDef def;
  def.vhost = exchange.vhost;
  def.name = exchange.name;
  def.type = metadata::QueueType::quorum;
  def.user = exchange.user;
  def.delays = true;
  def.arguments = routing::holding_arguments(exchange);
  return metadata::DeclareQueue{std::move(def)};
}

}  // namespace

HoldingExchanges::HoldingExchanges(Broker& broker, BrokerEnv& env) : broker_(broker) {
  env.random({reinterpret_cast<char*>(key_seeds_.data()), sizeof key_seeds_});
}

void HoldingExchanges::add_queues(std::vector<metadata::Command>& commands) const {
  for (std::size_t i = 0; i < commands.size(); ++i) {
    const auto* declare = std::get_if<metadata::DeclareExchange>(&commands[i]);
    auto delay = declare != nullptr ? delay_for(declare->def) : std::nullopt;
    if (delay)
      commands.insert(commands.begin() + static_cast<std::ptrdiff_t>(++i), std::move(*delay));
  }
}

void HoldingExchanges::declare_missing_queues() {
  if (!may_be_missing_) return;
  may_be_missing_ = false;
  broker_.env().in_slices(
      "delays", [this, walk = metadata::VhostWalk<>(broker_.catalogue())]() mutable {
        constexpr std::size_t kAtOnce = 256;
        std::vector<metadata::Command> commands;
        const bool more =
            walk.some(broker_.catalogue(), &metadata::Vhost::exchanges, kAtOnce,
                      [&](const auto&, const auto& def) {
                        auto delay = delay_for(def);
                        if (delay && broker_.catalogue().find_delay(def.vhost, def.name) == nullptr)
                          commands.push_back(std::move(*delay));
                      });
        // Other nodes do the same, and the first one wins. An exchange may have been deleted
        // meanwhile.
        broker_.apply_all(std::move(commands),
                          [this](const Result<void>& made) { may_be_missing_ |= !made; });
        return more;
      });
}

/// Returns the size or TTL of an exchange's key cache. A policy overrides the argument. Returns
/// nothing for an exchange that does not deduplicate.
std::optional<std::int64_t> HoldingExchanges::cache_setting(const metadata::QueueDef& delay,
                                                            std::string_view name) const {
  if (delay.arguments.find(routing::kCacheSizeArgument) == nullptr) return std::nullopt;
  if (const auto* exchange = broker_.catalogue().find_exchange(delay.vhost, delay.name))
    if (const auto number = policy_number(broker_.policies_for(*exchange), name)) return number;
  return integer_argument(delay.arguments, name);
}

std::int64_t HoldingExchanges::cache_size(const metadata::QueueDef& delay) const {
  return cache_setting(delay, routing::kCacheSizeArgument).value_or(0);
}

Millis HoldingExchanges::due_ms(const QueueEndpoint& queue, const MessageView& message) const {
  constexpr Millis kForever = Millis{1} << 48;
  amqp::PropertiesScan scan;
  const auto since = static_cast<Millis>(message.timestamp_ms());
  if (!amqp::scan_properties(message.props(), scan)) return since;
  if ((message.flags() & kRemembered) == 0)
    return honours_delay(queue.def(), broker_.catalogue()) ? since + routing::delay_of(scan.headers)
                                                           : since;
  if (const auto ttl = routing::milliseconds_of(scan.headers, routing::kKeyTtlHeader); ttl != 0)
    return since + ttl;
  const auto ttl = cache_setting(queue.def(), routing::kCacheTtlArgument);
  return since + std::min(ttl.value_or(kForever), kForever);
}

MessageKey HoldingExchanges::key_of(const QueueEndpoint& queue, const MessageView& message) const {
  amqp::PropertiesScan scan;
  if (!amqp::scan_properties(message.props(), scan)) return {};
  const std::string_view key =
      routing::key_of(scan.headers, routing::key_header_of(queue.def().arguments));
  if (key.empty()) return {};
  return {routing::stable_hash(key, key_seeds_[0]), routing::stable_hash(key, key_seeds_[1])};
}

Departure HoldingExchanges::route_due(const metadata::QueueDef& delay, Position position,
                                      MessageView message) {
  Departure out;
  const std::string props = due_properties(broker_, delay, message);
  out.targets = due_targets(broker_, delay, position, message, props);
  if (out.targets.empty()) return out;
  // The message's time to live begins here.
  out.block =
      copy_record(message, {.props = props,
                            .timestamp_ms = static_cast<std::uint64_t>(broker_.wall_ms()),
                            .source = MessageSource{delay.uid, position, message.timestamp_ms()},
                            .defers_large_body = true});
  return out;
}

}  // namespace warren::broker
