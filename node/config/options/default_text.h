#pragma once
// Spells a constant of base/defaults.h as rabbitmq.conf does, for OptionSpec::default_text.

#include <algorithm>
#include <array>
#include <cstdint>
#include <string_view>

#include "base/defaults.h"

namespace warren::config {

/// The digits of a number, followed by "KiB" or "MiB" if `Prefix` is that letter.
template <std::uint64_t Number, char Prefix = '\0'>
inline constexpr std::array<char, 24> kSpeltNumber = [] {
  std::array<char, 24> text{};
  char* end = text.data();
  for (std::uint64_t rest = Number; rest != 0 || end == text.data(); rest /= 10)
    *end++ = static_cast<char>('0' + rest % 10);
  std::reverse(text.data(), end);
  if (Prefix != '\0') std::ranges::copy(std::array{Prefix, 'i', 'B'}, end);
  return text;
}();

template <std::uint64_t Number>
constexpr const char* number_default() {
  return Number == std::uint64_t{defaults::kInfinity} ? "infinity" : kSpeltNumber<Number>.data();
}

template <int Percent>
inline constexpr std::array<char, 5> kSpeltFraction{'0', '.', '0' + Percent / 10,
                                                    Percent % 10 == 0 ? 0 : '0' + Percent % 10};

template <int Percent>
constexpr const char* fraction_default() {
  static_assert(Percent >= 0 && Percent < 100);
  return kSpeltFraction<Percent>.data();
}

constexpr const char* boolean_default(bool value) { return value ? "true" : "false"; }

/// Requires: the word is a whole string literal.
constexpr const char* word_default(std::string_view word) { return word.data(); }

template <std::uint64_t Bytes>
constexpr const char* size_default() {
  static_assert(Bytes % 1024 == 0);
  constexpr bool kIsMebibytes = Bytes % (1 << 20) == 0;
  return kSpeltNumber<(Bytes >> (kIsMebibytes ? 20 : 10)), (kIsMebibytes ? 'M' : 'K')>.data();
}

}  // namespace warren::config
