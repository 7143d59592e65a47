#pragma once
// Small hashes that give the same value in every build and release, so they may be stored. They do
// not resist an attacker. Pure.

#include <cstdint>
#include <string_view>

namespace warren {

/// FNV-1a of 64 bits. Pass an earlier result as `hash` to continue it.
constexpr std::uint64_t fnv1a_64(std::string_view bytes, std::uint64_t hash = 0xCBF29CE484222325) {
  for (const char byte : bytes) hash = (hash ^ static_cast<std::uint8_t>(byte)) * 0x100000001B3;
  return hash;
}

constexpr std::uint32_t fnv1a_32(std::string_view bytes) {
  std::uint32_t hash = 0x811C9DC5;
  for (const char byte : bytes) hash = (hash ^ static_cast<std::uint8_t>(byte)) * 0x1000193;
  return hash;
}

/// The step of SplitMix64, which is 2^64 divided by the golden ratio.
inline constexpr std::uint64_t kSplitMixStep = 0x9E3779B97F4A7C15;

/// The finalizer of SplitMix64. It is a bijection, so different numbers never collide.
constexpr std::uint64_t split_mix(std::uint64_t number) {
  number = (number ^ (number >> 30)) * 0xBF58476D1CE4E5B9;
  number = (number ^ (number >> 27)) * 0x94D049BB133111EB;
  return number ^ (number >> 31);
}

}  // namespace warren
