#include "node/broker/routing/exchange_types.h"

#include "cluster/metadata/hash_exchange.h"
#include "node/broker/routing/direct.h"
#include "node/broker/routing/fanout.h"
#include "node/broker/routing/federation_upstream.h"
#include "node/broker/routing/hash_ring.h"
#include "node/broker/routing/hashing.h"
#include "node/broker/routing/headers.h"
#include "node/broker/routing/holding.h"
#include "node/broker/routing/mqtt_bindings.h"
#include "node/broker/routing/random.h"

#include <algorithm>
#include <array>

namespace warren::broker::routing {

namespace {

Error refused(std::string text) { return make_error(Errc::invalid_argument, std::move(text)); }

/// The type that decides about routing: behind a delayed exchange stands another one.
std::string_view routing_type(const metadata::ExchangeDef& def) {
  return def.type == kDeduplicatingType ? "fanout" : metadata::inner_type(def);
}

/// Keeps nothing and routes nowhere: exchanges of a type that this version does not know.
class NowhereMatcher final : public Matcher {
 public:
  bool add(const BindingRef&) override { return false; }
  bool remove(const BindingRef&) override { return false; }
  void route(const RouteInput&, Matches&) override {}
  void each(const UseBinding&) const override {}
};

Result<void> validate_x_match(const metadata::BindingDef& binding) {
  const FieldValue* how = binding.arguments.find("x-match");
  if (how == nullptr) return {};
  const auto* text = std::get_if<std::string>(&how->v);
  if (text == nullptr)
    return refused(std::string("invalid x-match argument of type ") + how->type_name() +
                   ": expected a longstr");
  for (const char* known : {"all", "any", "all-with-x", "any-with-x"})
    if (*text == known) return {};
  return refused("invalid x-match argument '" + *text +
                 "': expected all, any, all-with-x or any-with-x");
}

Result<void> validate_hash(const metadata::ExchangeDef& def) {
  const FieldValue* header = def.arguments.find("hash-header");
  const FieldValue* property = def.arguments.find("hash-property");
  if (header != nullptr && property != nullptr)
    return refused("hash-header and hash-property are mutually exclusive");
  if (header != nullptr && !header->as_string()) return refused("hash-header must be a string");
  if (property == nullptr) return {};
  const auto name = property->as_string().value_or("");
  if (name == "message_id" || name == "correlation_id" || name == "timestamp") return {};
  return refused("unsupported hash-property '" + std::string(name) +
                 "': expected message_id, correlation_id or timestamp");
}

constexpr std::array<ExchangeType, 10> kTypes{{
    {"direct", "AMQP direct exchange, as per the AMQP specification"},
    {"fanout", "AMQP fanout exchange, as per the AMQP specification"},
    {"headers", "AMQP headers exchange, as per the AMQP specification"},
    {"topic", "AMQP topic exchange, as per the AMQP specification"},
    {"x-consistent-hash", "Consistent Hashing Exchange"},
    {kDelayedType, "Delayed Message Exchange."},
    {"x-local-random", "Picks one local queue at random"},
    {kDeduplicatingType, "Message Deduplication Exchange."},
    {"x-modulus-hash", "Modulus Hashing Exchange"},
    {"x-random", "AMQP random exchange. Like a direct exchange, but randomly picks who to route to."},
}};

/// Whether a delayed exchange may route like this type.
bool routes(std::string_view type) {
  return type != kDelayedType && type != kFederationUpstreamType && type != kDeduplicatingType &&
         check_exchange_type(type).has_value();
}

}  // namespace

std::span<const ExchangeType> exchange_types() { return kTypes; }

Result<void> check_exchange_type(std::string_view type) {
  // Only federation links declare their type, so it is not listed.
  if (type == kFederationUpstreamType || std::ranges::find(kTypes, type, &ExchangeType::name) != kTypes.end()) return {};
  return make_error(Errc::unsupported, "unknown exchange type '" + std::string(type) + "'");
}

Result<void> validate_exchange(const metadata::ExchangeDef& def) {
  const auto type = routing_type(def);
  if (def.type == kDelayedType && !routes(type))
    return refused("Invalid argument, 'x-delayed-type' must be an existing exchange type");
  if (const FieldValue* hops = def.arguments.find("x-max-hops");
      type == kFederationUpstreamType && (hops == nullptr || !hops->as_int()))
    return refused("Argument x-max-hops must be an integer");
  if (auto valid = validate_holding(def); !valid) return valid;
  if (metadata::is_hash_exchange(def) && !metadata::requested_hash_algorithm(def) &&
      def.arguments.find(metadata::kHashAlgorithmArgument) != nullptr)
    return refused("Invalid argument, 'x-hash-algorithm' must be rabbitmq-3.10, rabbitmq or warren");
  return type == "x-consistent-hash" ? validate_hash(def) : Result<void>{};
}

metadata::HashAlgorithm new_hash_algorithm(const metadata::ExchangeDef& def) {
  using enum metadata::HashAlgorithm;
  return metadata::requested_hash_algorithm(def).value_or(metadata::is_hash_exchange(def) ? rabbitmq : warren);
}

bool same_routing(const metadata::ExchangeDef& a, const metadata::ExchangeDef& b) {
  if (a.type != b.type || a.hash_algorithm != b.hash_algorithm || a.hashes_native_ids != b.hashes_native_ids) return false;
  for (const char* name : {"x-delayed-type", "hash-header", "hash-property", "x-max-hops",
                           "x-downstream-name", "x-downstream-vhost"}) {
    const FieldValue* x = a.arguments.find(name);
    const FieldValue* y = b.arguments.find(name);
    if ((x == nullptr) != (y == nullptr) || (x != nullptr && *x != *y)) return false;
  }
  return true;
}

Result<void> validate_binding(const metadata::ExchangeDef& source,
                              const metadata::BindingDef& binding) {
  const auto type = routing_type(source);
  if (type == "headers") return validate_x_match(binding);
  if (type == "x-consistent-hash" && !hash_weight(binding.routing_key))
    return refused("the binding key of a consistent hash exchange is a weight, an integer of at "
                   "most nine digits, got: '" + binding.routing_key + "'");
  if (type == "x-local-random") {
    if (!binding.routing_key.empty())
      return refused("the binding key of a local random exchange must be empty, got: '" +
                     binding.routing_key + "'");
    if (!binding.to_queue)
      return refused("a local random exchange can only be bound to classic queues");
  }
  return {};
}

std::unique_ptr<Matcher> make_matcher(const metadata::ExchangeDef& def) {
  const auto type = routing_type(def);
  if (type == "direct") return std::make_unique<DirectMatcher>();
  if (type == "fanout") return std::make_unique<FanoutMatcher>();
  if (type == "topic") return std::make_unique<TopicExchangeMatcher>();
  if (type == "headers") return std::make_unique<HeadersMatcher>();
  if (metadata::ranks_bindings(def)) return std::make_unique<HashRingMatcher>(def);
  if (type == "x-consistent-hash") return std::make_unique<ConsistentHashMatcher>(def);
  if (type == "x-modulus-hash") return std::make_unique<ModulusHashMatcher>(def.hash_algorithm);
  if (type == "x-random") return std::make_unique<RandomMatcher>(false);
  if (type == "x-local-random") return std::make_unique<RandomMatcher>(true);
  if (type == kFederationUpstreamType) return std::make_unique<FederationUpstreamMatcher>(def);
  return std::make_unique<NowhereMatcher>();
}

}  // namespace warren::broker::routing
