#pragma once
// The version of RabbitMQ whose defaults a cluster or a queue follows.

#include <cstdint>
#include <optional>
#include <string_view>

namespace warren::metadata {

/// A level includes the changes of the lower ones. The numbers are stored.
enum class CompatLevel : std::uint8_t { v3_10 = 0, v4_2 = 1, v4_3 = 2 };
inline constexpr CompatLevel kNewestLevel = CompatLevel::v4_3;

constexpr const char* compat_level_name(CompatLevel level) {
  if (level == CompatLevel::v3_10) return "3.10";
  return level == CompatLevel::v4_2 ? "4.2" : "4.3";
}
constexpr std::optional<CompatLevel> parse_compat_level(std::string_view name) {
  for (const CompatLevel level : {CompatLevel::v3_10, CompatLevel::v4_2, CompatLevel::v4_3})
    if (name == compat_level_name(level)) return level;
  return std::nullopt;
}
/// The version that clients and tools are told.
constexpr const char* rabbitmq_version(CompatLevel level) {
  if (level == CompatLevel::v3_10) return "3.10.8";
  return level == CompatLevel::v4_2 ? "4.2.5" : "4.3.0";
}

}  // namespace warren::metadata
