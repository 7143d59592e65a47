#pragma once
// The algorithm of a hash exchange, which is chosen at its creation and never changes. Pure.

#include <optional>
#include <string_view>

#include "cluster/metadata/types.h"

namespace warren::metadata {

inline constexpr std::string_view kConsistentHashType = "x-consistent-hash";
inline constexpr std::string_view kModulusHashType = "x-modulus-hash";
/// The argument with which a declaration chooses the algorithm.
inline constexpr std::string_view kHashAlgorithmArgument = "x-hash-algorithm";
/// The field of an exported or listed exchange that names its algorithm.
inline constexpr const char* kHashAlgorithmField = "hash_algorithm";
/// The field of an exported exchange that has ExchangeDef::hashes_native_ids.
inline constexpr const char* kNativeIdsField = "native_ids";
/// The field of an exported or listed binding that has its rank.
inline constexpr const char* kRankField = "rank";

constexpr const char* hash_algorithm_name(HashAlgorithm algorithm) {
  if (algorithm == HashAlgorithm::rabbitmq_3_10) return "rabbitmq-3.10";
  return algorithm == HashAlgorithm::rabbitmq ? "rabbitmq" : "warren";
}

inline std::optional<HashAlgorithm> parse_hash_algorithm(std::string_view name) {
  using enum HashAlgorithm;
  for (const HashAlgorithm algorithm : {warren, rabbitmq, rabbitmq_3_10})
    if (name == hash_algorithm_name(algorithm)) return algorithm;
  return std::nullopt;
}

/// The type that decides the routes. That of a delayed exchange is in its arguments.
inline std::string_view inner_type(const ExchangeDef& def) {
  if (def.type != "x-delayed-message") return def.type;
  const FieldValue* inner = def.arguments.find("x-delayed-type");
  return inner == nullptr ? std::string_view() : inner->as_string().value_or("");
}

inline bool is_hash_exchange(const ExchangeDef& def) {
  const std::string_view type = inner_type(def);
  return type == kConsistentHashType || type == kModulusHashType;
}

/// Returns nothing unless the exchange hashes and its argument names an algorithm.
inline std::optional<HashAlgorithm> requested_hash_algorithm(const ExchangeDef& def) {
  const FieldValue* name = def.arguments.find(kHashAlgorithmArgument);
  if (name == nullptr || !is_hash_exchange(def)) return std::nullopt;
  return parse_hash_algorithm(name->as_string().value_or(""));
}

inline bool hashes_a_header(const ExchangeDef& def) {
  return inner_type(def) == kConsistentHashType && def.arguments.find("hash-header") != nullptr;
}

inline bool hashes_an_id(const ExchangeDef& def) {
  const FieldValue* property = def.arguments.find("hash-property");
  return inner_type(def) == kConsistentHashType && property != nullptr &&
         property->as_string() != "timestamp";
}

/// Whether the routes depend on the order of the bindings, which therefore have ranks.
inline bool ranks_bindings(const ExchangeDef& def) {
  return def.hash_algorithm != HashAlgorithm::warren && inner_type(def) == kConsistentHashType;
}

}  // namespace warren::metadata
