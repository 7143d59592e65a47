#include "node/broker/routing/holding.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>

#include "base/lenient_values.h"
#include "cluster/metadata/hash_exchange.h"
#include "node/broker/routing/delay.h"
#include "node/broker/routing/exchange_types.h"

namespace warren::broker::routing {

namespace {

constexpr std::int64_t kUsualCacheSize = 128;  // LavinMQ's; the plugin's type has no default
// Cannot overflow when added to a time.
constexpr std::int64_t kLongestCacheTtl = std::int64_t{1} << 48;
constexpr std::size_t kHeaderNameBytes = 255;

bool switched_on(const FieldTable& arguments, std::string_view name) {
  const FieldValue* value = arguments.find(name);
  return value != nullptr && lenient_bool(*value).value_or(false);
}

std::optional<std::int64_t> cache_number(const FieldTable& arguments, std::string_view name) {
  const FieldValue* value = arguments.find(name);
  const auto number = value == nullptr ? std::nullopt : lenient_integer(*value);
  return number && *number >= 1 ? number : std::nullopt;
}

Error invalid_holding_argument(std::string_view name, std::string_view expected) {
  return make_error(Errc::invalid_argument,
                    fmt::format("Invalid argument, '{}' must be {}", name, expected));
}

}  // namespace

Holding holding_of(const metadata::ExchangeDef& def) {
  const bool delay_argument =
      def.type != kDelayedType && switched_on(def.arguments, kDelayArgument);
  const bool key_argument =
      def.type != kDeduplicatingType && switched_on(def.arguments, kDeduplicationArgument);
  return {.delays = def.type == kDelayedType || delay_argument,
          .deduplicates = def.type == kDeduplicatingType || key_argument};
}

std::string_view key_header_of(const FieldTable& arguments) {
  const FieldValue* name = arguments.find(kKeyHeaderArgument);
  const std::string_view text = name == nullptr ? "" : name->as_string().value_or("");
  return text.empty() ? kKeyHeader : text;
}

FieldTable holding_arguments(const metadata::ExchangeDef& def) {
  FieldTable out;
  if (!holding_of(def).deduplicates) return out;
  out.set(std::string(kCacheSizeArgument),
          cache_number(def.arguments, kCacheSizeArgument).value_or(kUsualCacheSize));
  if (const auto ttl = cache_number(def.arguments, kCacheTtlArgument))
    out.set(std::string(kCacheTtlArgument), std::min(*ttl, kLongestCacheTtl));
  if (const std::string_view header = key_header_of(def.arguments); header != kKeyHeader)
    out.set(std::string(kKeyHeaderArgument), std::string(header));
  return out;
}

Result<void> validate_holding(const metadata::ExchangeDef& def) {
  for (const std::string_view name : {kDelayArgument, kDeduplicationArgument})
    if (const FieldValue* value = def.arguments.find(name); value && !lenient_bool(*value))
      return invalid_holding_argument(name, "true or false");
  if (!holding_of(def).deduplicates) return {};
  for (const std::string_view name : {kCacheSizeArgument, kCacheTtlArgument}) {
    const bool needed = name == kCacheSizeArgument && def.type == kDeduplicatingType;
    if ((needed || def.arguments.find(name) != nullptr) && !cache_number(def.arguments, name))
      return invalid_holding_argument(name, "an integer greater than 0");
  }
  if (const FieldValue* header = def.arguments.find(kKeyHeaderArgument)) {
    const std::size_t size = header->as_string().value_or("").size();
    if (size == 0 || size > kHeaderNameBytes)
      return invalid_holding_argument(kKeyHeaderArgument, "the name of a header");
  }
  return {};
}

Result<metadata::ExchangeDef> comparable_declare(const metadata::ExchangeDef& existing,
                                                 metadata::ExchangeDef requested) {
  const Holding has = holding_of(existing), wanted = holding_of(requested);
  if (has.delays && wanted.delays && inner_type(existing) == inner_type(requested)) {
    requested.arguments.set("x-delayed-type", std::string(inner_type(existing)));
    requested.type = existing.type;
  }
  const bool lacks_delay = wanted.delays && !has.delays;
  if (requested.type != existing.type ||
      !(lacks_delay || (wanted.deduplicates && !has.deduplicates)))
    return requested;
  return make_error(Errc::conflict,
                    fmt::format("inequivalent arg '{}' for exchange '{}' in vhost '{}': received "
                                "'true' but current is 'false'",
                                lacks_delay ? kDelayArgument : kDeduplicationArgument,
                                existing.name, existing.vhost));
}

}  // namespace warren::broker::routing
