#pragma once
// Which exchange types exist and what they demand of declarations and bindings. Pure functions;
// the texts are for the client (406), the caller adds the reply code.

#include "base/result.h"
#include "cluster/metadata/types.h"

#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace warren::broker::routing {

inline constexpr std::string_view kDelayedType = "x-delayed-message";
inline constexpr std::string_view kDeduplicatingType = "x-message-deduplication";

struct ExchangeType {
  std::string_view name, description;
};
std::span<const ExchangeType> exchange_types();

/// Is there such a type? Errors: unsupported, with the text for the client.
Result<void> check_exchange_type(std::string_view type);

/// Checks the arguments that a type gives a meaning to.
/// Errors: invalid_argument = 406: hash-header together with hash-property, an unknown
///         hash-property, x-delayed-type, x-cache-size and x-cache-ttl.
Result<void> validate_exchange(const metadata::ExchangeDef& def);

/// The algorithm of an exchange that is created now.
metadata::HashAlgorithm new_hash_algorithm(const metadata::ExchangeDef& def);

/// True when bindings mean the same under both definitions: same type, and the same of those
/// arguments that the type gives a meaning to.
bool same_routing(const metadata::ExchangeDef& a, const metadata::ExchangeDef& b);

/// Checks a binding against the type of its source.
/// Errors: invalid_argument = 406: x-match, weights, x-local-random (that
///         the destination is a classic queue is for the caller to see).
Result<void> validate_binding(const metadata::ExchangeDef& source,
                              const metadata::BindingDef& binding);

}  // namespace warren::broker::routing
