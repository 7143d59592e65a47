#pragma once
// The version of RabbitMQ whose defaults a cluster or a queue follows.

#include <cstdint>
#include <optional>
#include <string_view>

namespace warren::metadata {

enum class CompatLevel : std::uint8_t { v3_10 = 0, v4_2 = 1 };

/// The feature flag without which every cluster and every queue has level 3.10.
inline constexpr std::string_view kCompatLevelFlag = "compat_level";

constexpr const char* compat_level_name(CompatLevel level) {
  return level == CompatLevel::v4_2 ? "4.2" : "3.10";
}
constexpr std::optional<CompatLevel> parse_compat_level(std::string_view name) {
  if (name == "3.10") return CompatLevel::v3_10;
  return name == "4.2" ? std::optional(CompatLevel::v4_2) : std::nullopt;
}
/// The version that clients and tools are told.
constexpr const char* rabbitmq_version(CompatLevel level) {
  return level == CompatLevel::v4_2 ? "4.2.5" : "3.10.8";
}

}  // namespace warren::metadata
